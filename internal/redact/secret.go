package redact

import (
	"regexp"
	"slices"
)

// This file says what a secret looks like. It has the only list of the names that suggest one.

// These are parts of regular expressions. They capture nothing, and need the flag i.
const (
	// NounPattern matches a word for the secret itself. Use it where nothing else marks what follows as a value, as in the
	// path /token/abc.
	NounPattern = `(?:pass(?:word|wd)?|pwd|secret|token|key)`

	// NamePattern matches the whole name of a parameter or an option whose value may be a secret. Kg is IPMI's BMC key.
	NamePattern = `(?:[\w.-]*(?:` + NounPattern + `|auth|cred|community|session)[\w.-]*|(?:[\w.-]*[_-]|\b)kg\b)`
)

var (
	secretName = regexp.MustCompile(`(?i)` + NamePattern)

	// secretInText matches a secret in a query or in mount options, in a command line, and the password in a URL. Each has a
	// group for what precedes it, and one for itself.
	secretInText = regexp.MustCompile(`(?i)(` + NamePattern + `=)([^\s,;&]+)|((?:^|[^\w-])-` + NamePattern + ` +)(\S+)|(://[^\s/:@]*:)([^\s/]+)@`)
)

// IsSecretName reports whether a name suggests that its value is a secret.
func IsSecretName(text string) bool { return secretName.MatchString(text) }

// Text replaces the secrets in a text by an ellipsis.
func Text(text string) string { return secretInText.ReplaceAllString(text, "${1}${3}${5}…") }

// Secrets returns what [Text] would replace.
func Secrets(text string) (found []string) {
	for _, match := range secretInText.FindAllStringSubmatch(text, -1) {
		found = append(found, match[2], match[4], match[6])
	}
	return slices.DeleteFunc(found, func(value string) bool { return value == "" })
}
