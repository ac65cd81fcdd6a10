package drift

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// listing returns the listing of settings that are written as key=text. The item in a key's brackets is left out of
// its declared name.
func listing(mayDiffer string, settings ...string) Listing {
	l := Listing{Settings: map[string][]Setting{"grace": {}, "checks": {}, "checks[].fall": {}, "hooks.notify": {}}}
	l.MayDiffer = strings.Fields(mayDiffer)
	for _, s := range settings {
		key, text, _ := strings.Cut(s, "=")
		declared, inItem, _ := strings.Cut(key, "[")
		if _, field, found := strings.Cut(inItem, "]."); found {
			declared += "[]." + field
		}
		l.Settings[declared] = append(l.Settings[declared], Host{}.Converter().Setting(Value{Key: key, Text: text}))
	}
	return l
}

func vips(addresses ...string) Listing { return OnlyVIPs(addresses, false) }

func compare(listings ...Listing) []Difference {
	var sides []Side
	for i, l := range listings {
		sides = append(sides, Side{Host: string(rune('a' + i)), Listing: l})
	}
	return Compare(sides)
}

// keysOf lists the keys, those that are intended in parentheses.
func keysOf(differences []Difference) string {
	var keys []string
	for _, d := range differences {
		if d.Intended {
			d.Key = "(" + d.Key + ")"
		}
		keys = append(keys, d.Key)
	}
	return strings.Join(keys, " ")
}

func TestCompareNamesEachDifferenceOnce(t *testing.T) {
	web := []string{"checks[web]=listed", "checks[web].fall=1"}
	for name, c := range map[string]struct {
		a, b Listing
		want string
	}{
		"equal":                 {listing("", "grace=1s"), listing("", "grace=1s"), ""},
		"a value":               {listing("", "grace=1s"), listing("", "grace=2s"), "grace"},
		"not set":               {listing("", "grace=1s"), listing(""), "grace"},
		"does not apply":        {listing("", "grace=1s"), Listing{}, ""},
		"an item is missing":    {listing("", web...), listing(""), "checks[web]"},
		"a key of an item":      {listing("", web...), listing("", web[0], "checks[web].fall=2"), "checks[web].fall"},
		"accepted on one host":  {listing("", "grace=1s"), listing("grace", "grace=2s"), "(grace)"},
		"accepted by a section": {listing("checks", web...), listing(""), "(checks[web])"},
		"another key accepted":  {listing("hooks", "grace=1s"), listing(""), "grace"},
		"other arguments": {
			listing("hooks.notify.arguments", "hooks.notify=/a …"), listing("", "hooks.notify=/a"), "(hooks.notify)",
		},
		"another program": {
			listing("hooks.notify.arguments", "hooks.notify=/a …"), listing("", "hooks.notify=/b …"), "hooks.notify",
		},
	} {
		if got := keysOf(compare(c.a, c.b)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestMayDifferNeverCoversTheListOfVIPs(t *testing.T) {
	for _, entry := range []string{"vip", "vip.addresses", "vip.addresses[192.0.2.2]"} {
		for want, other := range map[string]Listing{
			"vip.addresses[192.0.2.2]": vips("192.0.2.1/32", "192.0.2.2/32"),
			"vip.addresses[192.0.2.1]": vips("192.0.2.1/24"),
		} {
			other.MayDiffer = []string{entry}
			if got := keysOf(compare(vips("192.0.2.1/32"), other)); got != want {
				t.Errorf("with %s: got %q, want %q", entry, got, want)
			}
		}
	}
	const scope = "vip.addresses[192.0.2.1].scope"
	item := "vip.addresses[192.0.2.1]=192.0.2.1/32"
	got := keysOf(compare(listing("vip", item, scope+"=link"), listing("", item, scope+"=host")))
	if got != "("+scope+")" {
		t.Errorf("for the scope: got %q", got)
	}
}

func TestSettingsAgreeIfEachNamesItsOwnHost(t *testing.T) {
	on := func(name, text string, isTarget bool) Setting {
		host := Host{Name: name, PeerNames: []string{"vm1", "vm2"}, HasAddress: netip.Addr.IsLoopback}
		return host.Converter().Setting(Value{Text: text, IsTarget: isTarget})
	}
	switch {
	case !on("vm1", "check vm1 vm2", false).agreesWith(on("vm2", "check vm2 vm1", false)):
		t.Error("mirrored commands differ")
	case !on("vm1", "check vm1", false).agreesWith(on("vm2", "check vm1", false)):
		t.Error("equal commands differ")
	case on("vm1", "http://vm1/", true).agreesWith(on("vm2", "http://vm1/", true)):
		t.Error("a check of the host itself agrees with one of its peer")
	}
}

func TestDifferenceIsNewIfItSeparatesHostsThatAgreed(t *testing.T) {
	withGrace := func(values string) []Difference {
		var all []Listing
		for _, value := range values {
			all = append(all, listing("", "grace="+string(value)))
		}
		return compare(all...)
	}
	for change, want := range map[string]bool{
		"111 112": true, "112 112": false, "112 334": false, "112 212": true, "112 132": true, "123 122": false,
	} {
		before, after, _ := strings.Cut(change, " ")
		if got := withGrace(after)[0].IsNew(withGrace(before)); got != want {
			t.Errorf("from %s to %s: got %t", before, after, got)
		}
	}
}

func TestCompareFilesFindsAVIPInAnotherGroup(t *testing.T) {
	type groups = map[string]Listing
	web := vips("192.0.2.1/32")
	local := vips("fe80::1/64")
	for want, files := range map[string][2]groups{
		"vip.addresses[192.0.2.1].group":      {{"web": web}, {"wbe": web}},
		"groups.web.vip.addresses[192.0.2.2]": {{"web": web}, {"web": vips("192.0.2.1/32", "192.0.2.2/32")}},
		"":                                    {{"web": web, "a": local, "b": local}, {"a": local}},
	} {
		found := CompareFiles([]File{{"a", files[0]}, {"b", files[1]}})
		if keysOf(found) != want || slices.ContainsFunc(found, func(d Difference) bool { return !d.IsInVIPs() }) {
			t.Errorf("got %+v, want %q", found, want)
		}
	}
}
