package reload

import (
	"strings"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
)

// witnessDiagnostics reports a witness.url that is not the cluster's third vote. Once that has been chosen, only a
// command changes it, since the hosts' files need not agree.
func (h *Reloader) witnessDiagnostics(file *config.Config, s cluster.Status) []diag.Diagnostic {
	written := file.Witness.URL
	if written == "" {
		return nil
	}
	actual, _ := store.CutObject(h.Cluster.Witness.Status().URL)
	if mode := s.PairMode(); mode != "" {
		if h.Cluster.Witness.IsDefault() { // the leader's file replaces this pair
			return nil
		}
		actual = mode.URL()
	}
	if actual == "" && pair.IsURL(written) && votingHosts(s) > 2 {
		return []diag.Diagnostic{diag.PairEnded(file.File, written)}
	}
	withoutSlash := strings.TrimSuffix(strings.Replace(written, "/?", "?", 1), "/")
	if actual == "" || actual == written || actual == withoutSlash {
		return nil
	}
	command := "vipd witness add " + hint.Quote(written)
	if mode, _ := pair.ParseURL(written); mode != "" {
		command = "vipd pair " + string(mode)
	}
	commands := []string{command}
	if !pair.IsURL(actual) {
		commands = []string{"vipd witness remove", command}
	}
	return []diag.Diagnostic{diag.WitnessIgnored(file.File, written, actual, commands...)}
}

func votingHosts(s cluster.Status) (n int) {
	for _, m := range s.Hosts() {
		if m.Voter {
			n++
		}
	}
	return n
}
