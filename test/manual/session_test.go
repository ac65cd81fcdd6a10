package manual

import "testing"

func TestOutputsAreAlikeButForWhatDiffersEachTime(t *testing.T) {
	const shown = "vm1  10.11.12.4:7600  holder  100  well  41 ms ago  b2d94e2\n3 voters reachable; cluster ff3b17715efe7f02\n"
	tests := map[string]bool{
		"vm1 10.11.12.4:7600 holder 100 well 3.2 s ago v1.2.3\n3 voters reachable; cluster 0123456789abcdef":  true,
		"vm1 10.11.12.4:7600 voter 100 well 41 ms ago b2d94e2\n3 voters reachable; cluster ff3b17715efe7f02":  false,
		"vm1 10.11.12.4:7600 holder 100 well 41 ms ago b2d94e2\n2 voters reachable; cluster ff3b17715efe7f02": false,
	}
	for printed, want := range tests {
		if got := alike(printed, shown); got != want {
			t.Errorf("alike(%q) = %t, want %t", printed, got, want)
		}
	}
}

func TestOutputsMayHaveMoreLinesWhereTheDocumentOmitsSome(t *testing.T) {
	const shown = "…\njoined\n"
	for printed, want := range map[string]bool{"joined\n": true, "a\nb\njoined\n": true, "not joined\n": false, "joined\nb\n": false} {
		if got := alike(printed, shown); got != want {
			t.Errorf("alike(%q) = %t, want %t", printed, got, want)
		}
	}
}

func TestOutputsMayHaveAnyVersion(t *testing.T) {
	for _, version := range []string{"v0.8.1", "0.7.0-dev.c23e9b4", "0.7.0-dev.c23e9b4-dirty"} {
		if !alike("vm1 holder "+version+"\n", "vm1 holder v0.7.0\n") {
			t.Errorf("the version %s makes a difference", version)
		}
	}
}
