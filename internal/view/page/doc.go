// Package page serves the status page of a host and its cluster.
//
// The page is a single, read-only document. It is rendered on the server, so it
// also works without JavaScript; with JavaScript it updates itself through
// server-sent events. The status contains text from other hosts and from
// scripts: the template escapes it, and the Content-Security-Policy allows only
// the page's own script.
//
// However many browsers are connected, the status is fetched at most once a
// second. All functions are safe for concurrent use.
package page
