package reload

import (
	"cmp"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
)

// refuseUnlinkedRename returns an error if next may rename a group that has no address under one of its names.
// Only the claims on the VIPs make a new group wait until the old one has stopped its service.
func refuseUnlinkedRename(now, next *config.Config) error {
	for _, old := range servicesOnlyIn(now, next) {
		for _, added := range servicesOnlyIn(next, now) {
			if old.NoAddress || added.NoAddress {
				return diag.RenamedWithoutAddress(cmp.Or(old.Group, now.Name), cmp.Or(added.Group, next.Name)).Err()
			}
		}
	}
	return nil
}

// servicesOnlyIn returns the groups of file that run a service and that other lacks.
func servicesOnlyIn(file, other *config.Config) (groups []*config.Config) {
	for _, part := range file.All() {
		if part.HasVIP() && part.RunsService() && !other.In(part.Group).HasVIP() {
			groups = append(groups, part)
		}
	}
	return groups
}
