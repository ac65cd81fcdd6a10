package keepalived

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/vip"
)

// shareFiles gives all hosts the same file where theirs differ only in node.address, and each host can find that itself.
func (c *conversion) shareFiles() {
	for _, first := range c.Files {
		isAlike := func(f File) bool { return f.Name == first.Name && f.Host != "witness" }
		alike := slices.DeleteFunc(slices.Clone(c.Files), func(f File) bool { return !isAlike(f) })
		if first.Host != c.hosts[0].name || len(alike) < 2 {
			continue
		}
		text, isShared := sharedText(alike, c.hosts[0])
		for i, f := range c.Files {
			if isShared && isAlike(f) {
				c.Files[i].Text = text
			}
		}
	}
}

// addressLine matches node.address, which is the first key of a file, and the start of any further key of node.
var addressLine = regexp.MustCompile(`(?m)^node:\n  address: .*\n(  )?`)

// sharedText returns the first of the files, that of h, without its IP, if that can stand for all of them.
func sharedText(files []File, h *host) (text string, isShared bool) {
	first, err := config.Vet("-", strings.NewReader(files[0].Text))
	if err != nil {
		return "", false
	}
	isOther := func(change config.Change) bool { return change.Key != "node.address" }
	for _, f := range files {
		file, err := config.Vet("-", strings.NewReader(f.Text))
		if err != nil || !isBesideVIPs(file) || slices.ContainsFunc(config.Difference(first, file), isOther) {
			return "", false
		}
	}
	node := "node:\n$1"
	if port := first.Node.Address.Port(); port != firstPort {
		node = fmt.Sprintf("node:\n  address: %d\n$1", port)
	} else if addressLine.FindStringSubmatch(files[0].Text)[1] == "" {
		node = ""
	}
	text = addressLine.ReplaceAllString(files[0].Text, node)
	return strings.Replace(text, "# "+h.name+",", "# All hosts,", 1), true
}

// isBesideVIPs reports whether the node IP is in the subnet of each VIP, where the routing table leads to it. An IP
// elsewhere is a choice, as of a network for the peers, that the file must keep.
func isBesideVIPs(file *config.Config) bool {
	isElsewhere := func(a vip.Address) bool { return !a.Prefix.Contains(file.Node.Address.Addr()) }
	return len(file.Floating()) > 0 && !slices.ContainsFunc(file.Floating(), isElsewhere)
}
