package reload

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/rollout"
	"github.com/vipd/vipd/internal/hint"
)

// The answer to `vipd reload --all` goes to another host. This file removes what may be secret from its texts, and
// shortens its lists so that it fits into one peer call.

// listRoom is how many bytes of text each list in an answer may have. JSON may need twice as many.
const listRoom = 8 << 10

// publicAnswer returns an answer with the changes from now to next.
func publicAnswer(now, next *config.Config, changes []config.Change) rollout.Answer {
	answer := rollout.Answer{File: next.File}
	redactBefore := now.Redact()
	redactAfter := next.Redact()
	plan := sha256.New()
	room := listRoom
	for _, c := range changes {
		change := rollout.Change{Key: c.Key, From: redactBefore(c.From), To: redactAfter(c.To)}
		_, _ = fmt.Fprintf(plan, "%q\n", change) // a hash takes anything
		change.From = cluster.Brief(change.From)
		change.To = cluster.Brief(change.To)
		room -= len(change.Key) + len(change.From) + len(change.To)
		if room < 0 {
			answer.Omitted++
			continue
		}
		answer.Changes = append(answer.Changes, change)
	}
	answer.Plan = hex.EncodeToString(plan.Sum(nil)[:8])
	return answer
}

// redactBoth returns a function that removes the secrets of two configurations from a text.
func redactBoth(now, next *config.Config) func(string) string {
	first := next.Redact()
	second := now.Redact()
	return func(text string) string { return second(first(text)) }
}

// fitting redacts the texts, and leaves out those for which there is no room.
func fitting(texts []string, redact func(string) string) (kept []string) {
	room := listRoom
	for i, text := range texts {
		text = redact(text)
		room -= len(text)
		if room < 0 {
			return append(kept, fmt.Sprintf("and %d more, see `vipd reload --dry-run` there", len(texts)-i))
		}
		kept = append(kept, text)
	}
	return kept
}

// publicReasons lists the reasons for a refusal, each with its hint. A mistake in the file has its place, but not the
// line itself: without a valid file, nothing says which words of that line are secret.
func publicReasons(err error, redact func(string) string) []string {
	var reasons []string
	for _, reason := range flatten(err) {
		inFile, isInFile := errors.AsType[*config.Errors](reason)
		if !isInFile {
			reasons = append(reasons, withHint(reason.Error(), hint.Of(reason)))
			continue
		}
		for _, p := range inFile.Problems {
			place := p.File
			if p.Line > 0 {
				place = fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Column)
			}
			reasons = append(reasons, place+": "+withoutQuotations(withHint(p.Message, p.Hint)))
		}
	}
	return fitting(reasons, redact)
}

var (
	quotation = regexp.MustCompile(`"(?:\\.|[^"\\])*"`)
	// plainQuotation matches a name, a path or a single character, none of which can be a command with arguments.
	plainQuotation = regexp.MustCompile(`^"([\w./-]*|.)"$`)
)

// withoutQuotations hides what a message quotes from the file, unless that is a single word.
func withoutQuotations(message string) string {
	return quotation.ReplaceAllStringFunc(message, func(quoted string) string {
		if plainQuotation.MatchString(quoted) {
			return quoted
		}
		return `"…"`
	})
}
