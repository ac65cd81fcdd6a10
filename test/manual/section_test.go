package manual

import (
	"strings"
	"testing"
)

var page = Page{"page.md", strings.ReplaceAll(`# Page

## Recipe

The check 'nginx -t' is optional.

1. Install:

'''
apt install nginx
'''

2. Edit '/etc/site.conf', and run 'systemctl restart nginx' and 'systemctl restart nginx-debug'.

### Variant

1. Run 'apt install bird2'.
`, "'", "`")}

func recipe(t *testing.T) *Section {
	t.Helper()
	s, err := page.Section("Recipe")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestCodeIsFoundOnlyIfItIsUnambiguous(t *testing.T) {
	for text, want := range map[string]string{
		"apt install":             "apt install nginx\n",
		"nginx -t":                "nginx -t",
		"systemctl restart nginx": "systemctl restart nginx",
		"systemctl restart":       "",
		"bird2":                   "",
	} {
		if got, err := recipe(t).Code(text); got != want || (err == nil) != (want != "") {
			t.Errorf("Code(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestAllTypedWantsEachBlockAndEachCommandOfAStep(t *testing.T) {
	s := recipe(t)
	for _, text := range []string{"apt install nginx", "systemctl restart nginx", "nginx-debug"} {
		if err := s.AllTyped(); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("before %q is typed: %v", text, err)
		}
		if _, err := s.Code(text); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.AllTyped(); err != nil {
		t.Error(err)
	}
}
