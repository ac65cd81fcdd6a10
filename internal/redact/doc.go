// Package redact recognizes secrets in names, text and URLs, and hides them.
package redact
