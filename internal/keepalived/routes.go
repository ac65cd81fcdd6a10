package keepalived

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip/route"
)

// maxRoutes is the limit of vip.routes, and of vip.rules.
const maxRoutes = 256

func (s section) routes(v mapping) {
	var kept []route.Route
	s.copyList(v, "routes", func(text string) error {
		r, err := route.ParseRoute(text)
		if err == nil && slices.ContainsFunc(kept, r.Conflicts) {
			return hint.New("another route has the same destination, table and metric", "give it a metric of its own")
		}
		if err == nil {
			kept = append(kept, r)
		}
		return err
	})
}

func (s section) rules(v mapping) {
	var kept []route.Rule
	s.copyList(v, "rules", func(text string) error {
		r, err := route.ParseRule(text)
		if err == nil && slices.ContainsFunc(kept, r.Equal) {
			return hint.New("the rule is in the list already", "delete one of them")
		}
		if err == nil {
			kept = append(kept, r)
		}
		return err
	})
}

// copyList copies the lines of virtual_routes or virtual_rules that accept allows. vipd reads the same
// words as keepalived.
func (s section) copyList(v mapping, key string, accept func(text string) error) {
	var items []*yaml.Node
	for _, in := range s.instances {
		for _, block := range in.all("virtual_" + key) {
			block.changed("vip.%s: vipd restores an entry that somebody deletes, where keepalived gives up MASTER", key)
		}
		for _, line := range in.items("virtual_" + key) {
			words := slices.Clone(line.Words)
			for i := 1; i < len(words); i++ {
				if slices.Contains([]string{"dev", "oif", "iif"}, words[i-1]) && in.link(words[i]) != words[i] {
					words[i] = in.link(words[i])
					line.changed("vip.%s, with %s in place of the virtual interface", key, words[i])
				}
			}
			text := strings.Join(words, " ")
			if len(items) == maxRoutes {
				line.dropped("vip.%s can have %d entries: add the rest in the MASTER hook", key, maxRoutes).review()
			} else if err := accept(text); err != nil {
				line.dropped("%s", hint.Text(err)).review()
			} else {
				line.taken("vip.%s", key)
				item := yamlOf(text)
				item.LineComment = line.comment()
				items = append(items, item)
			}
		}
	}
	if len(items) > 0 {
		v.set(key, items, nil)
	}
}
