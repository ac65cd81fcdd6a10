package health

import "strings"

// tailLimit is how many bytes of a script's output are kept.
const tailLimit = 1024

// tail keeps the last tailLimit bytes written to it.
type tail struct{ kept []byte }

// Write never fails.
func (t *tail) Write(p []byte) (int, error) {
	t.kept = append(t.kept, p[max(0, len(p)-tailLimit):]...)
	t.kept = t.kept[max(0, len(t.kept)-tailLimit):]
	return len(p), nil
}

// String returns the retained bytes as valid UTF-8, with white space trimmed.
func (t *tail) String() string {
	return strings.TrimSpace(strings.ToValidUTF8(string(t.kept), "?"))
}
