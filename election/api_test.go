package election

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// These paths are the wire format. A call that is served to more callers than before would be a hole.
func TestEachCallIsServedAtItsReleasedPathToItsCallers(t *testing.T) {
	t.Parallel()
	ofGroups := "/handover /ready /prepare /timing /inherit /pause /freeze /thaw /appoint /drilled /report " +
		"/lead /events /measured /lastheld /clock /run"
	ofHosts := "/remove /removable /leave /removed /token /revoke /rotate /claim /witness /witness/try /witness/add " +
		"/witness/read /witness/remove /detect /detect/set"
	all := strings.Fields(ofGroups + " " + ofHosts + " /cluster /join /enrol /forming")
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 1, "web")
		defer hosts[0].stopAll()
		host, group := hosts[0].node.routes(), hosts[0].in("web").routes()
		for name, c := range map[string]struct {
			mux  *http.ServeMux
			want string
		}{
			"members":             {host.Members, ofGroups + " " + ofHosts},
			"certified":           {host.Certified, "/cluster /join"},
			"uncertified":         {host.Uncertified, "/cluster /enrol /forming"},
			"members of a group":  {group.Members, ofGroups},
			"certified, in group": {group.Certified, ""},
		} {
			for _, path := range all {
				_, pattern := c.mux.Handler(httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, nil))
				if got, want := pattern == "POST "+path, slices.Contains(strings.Fields(c.want), path); got != want {
					t.Errorf("%s: %s is served: %t, want %t", name, path, got, want)
				}
			}
		}
	})
}
