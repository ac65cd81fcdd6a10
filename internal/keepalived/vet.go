package keepalived

import (
	"errors"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/hint"
)

// vet validates the generated files as vipd check would.
func (c *conversion) vet() error {
	for _, f := range c.Files {
		_, err := config.Vet("-", strings.NewReader(f.Text))
		wrong, ok := errors.AsType[*config.Errors](err)
		if !ok {
			continue
		}
		p := wrong.Problems[0]
		i := slices.IndexFunc(c.hosts, func(h *host) bool { return h.name == f.Host })
		if i < 0 {
			return hint.New("the witness cannot have this address: "+p.Message, "give --witness the fixed IP address of that machine")
		}
		return c.hosts[i].source.Blame(c.hosts[i].locate(p, strings.Split(f.Text, "\n")))
	}
	return nil
}

// locate turns a problem in the lines of a generated file into an error about their source, which the comment on
// that line or the nearest one above names.
func (h *host) locate(p config.Problem, lines []string) error {
	lines = lines[:max(p.Line, 1)]
	advice := "change or delete this line, and import again. In vipd's terms: " + p.Hint
	if strings.HasPrefix(lines[len(lines)-1], "  address: ") {
		advice = "give --address the fixed IP address of each host, in the order of the files"
	}
	places := make(map[string]*statement)
	h.root.index(places)
	for _, line := range slices.Backward(lines) {
		if s := places[line[max(strings.LastIndex(line, "# "), 0):]]; s != nil {
			return s.At.Errorf(advice, "vipd cannot use this: %s", p.Message)
		}
	}
	return hint.New(printable(h.file)+": vipd cannot use this: "+p.Message, advice)
}

// index adds the statements within s by their comments. The last one on a line prevails, which is the innermost.
func (s *statement) index(places map[string]*statement) {
	for _, in := range s.block {
		places[in.comment()] = in
		in.index(places)
	}
}
