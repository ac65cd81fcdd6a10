package redact

import (
	"regexp"
	"slices"
	"strings"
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

// OptionValues returns the values of a command's options whose names suggest a
// secret.
func OptionValues(command []string) (found []string) {
	option := "" // the argument before word
	for i, word := range command {
		if name, value, ok := strings.Cut(word, "="); ok && value != "" && IsSecretName(name) {
			found = append(found, value)
		} else if i > 1 && strings.HasPrefix(option, "-") && !strings.Contains(option, "=") && IsSecretName(option) {
			found = append(found, word)
		}
		option = word
	}
	return found
}

// quotedOption matches an option such as --password with its value, also in a list with quotes and commas.
var quotedOption = regexp.MustCompile(`(?i)((?:^|[\s\["',])-` + NamePattern + `["']?[= ,]+["']?)[^\s"',\]]+`)

// Options replaces the values of options such as --password in a log, which may quote a configuration whose secrets
// are not known.
func Options(log string) string { return quotedOption.ReplaceAllString(log, "${1}…") }

var token = regexp.MustCompile(`(vipdw?1\.)[\w-]+`)

// Tokens replaces join tokens and witness tokens, which may appear in a logged command line.
func Tokens(text string) string { return token.ReplaceAllString(text, "${1}…") }
