package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestASecretThatIsNoneIsNotRepeated(t *testing.T) {
	file := filepath.Join(t.TempDir(), "k")
	c := &Config{Formation: Formation{SecretFile: file}}
	if _, err := c.Secret(); err == nil || !strings.HasPrefix(err.Error(), "cluster.secret_file: open ") {
		t.Errorf("without a file: %v", err)
	}
	for _, text := range []string{"", secret[1:], strings.Repeat(" ", 40), strings.Repeat(secret, 200)} {
		fill(t, file, text)
		if got, err := c.Secret(); err == nil || strings.Contains(err.Error(), "0123") {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

const secret = "0123456789abcdef0123456789abcdef"

func fill(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
