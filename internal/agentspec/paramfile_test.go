package agentspec

import "testing"

func TestEntryIsInDoubtWhereAShellWouldReadItDifferently(t *testing.T) {
	for value, want := range map[string]struct {
		unquoted string
		doubt    bool
	}{
		`s#cr=t`: {`s#cr=t`, false}, `'`: {`'`, false}, `"secret"`: {`secret`, false}, `"'a # b'"`: {`'a # b'`, false},
		`'secret'`: {`'secret'`, true}, ` secret`: {` secret`, true}, `secret # BMC`: {`secret # BMC`, true}, `"secret" # BMC`: {`"secret" # BMC`, true},
	} {
		if e := (Entry{Value: value}); e.Unquoted() != want.unquoted || (e.Doubt() != "") != want.doubt {
			t.Errorf("%s: %s, in doubt: %q", value, e.Unquoted(), e.Doubt())
		}
	}
}
