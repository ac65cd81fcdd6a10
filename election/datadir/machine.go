package datadir

import (
	"cmp"
	"fmt"
	"os"
	"strings"
)

// This file recognizes a data directory that was copied to another machine, as by cloning a VM. Two hosts with one
// member ID could each cast that member's vote, and elect two leaders. A false alarm keeps a healthy member from
// starting, so only a value that is known both then and now can differ.

// MachineID returns a string that distinguishes this machine from its clones:
// systemd's machine ID (machine-id(5)) and the hypervisor's UUID (SMBIOS). An
// unreadable part is left empty. If both are unreadable, it returns "" and
// clones go undetected.
func MachineID() string {
	return machineOf("/etc/machine-id", "/sys/class/dmi/id/product_uuid")
}

// machineOf is [MachineID] with the paths of its two files.
func machineOf(idFile, uuidFile string) string {
	id, _ := os.ReadFile(idFile)
	uuid, _ := os.ReadFile(uuidFile)
	return hardware{strings.TrimSpace(string(id)), strings.TrimSpace(string(uuid))}.String()
}

// hardware is a parsed [MachineID]. Unreadable parts are "".
type hardware struct{ id, uuid string }

func hardwareOf(text string) hardware {
	id, uuid, _ := strings.Cut(text, "/")
	return hardware{id, uuid}
}

// String is the inverse of hardwareOf.
func (m hardware) String() string {
	if m == (hardware{}) {
		return ""
	}
	return fmt.Sprintf("%.32s/%.36s", m.id, m.uuid)
}

// differs describes how m differs from before, or returns "" if they match. A
// part that is missing on either side is ignored: the user may lack permission
// to read the UUID, or the hypervisor may no longer provide one.
func (m hardware) differs(before hardware) string {
	switch {
	case m.id != "" && before.id != "" && !strings.EqualFold(m.id, before.id):
		return fmt.Sprintf("its machine-id is %s, and was %s", m.id, before.id)
	case m.uuid != "" && before.uuid != "" && normalizeUUID(m.uuid) != normalizeUUID(before.uuid):
		return fmt.Sprintf("its hardware UUID is %s, and was %s", m.uuid, before.uuid)
	}
	return ""
}

// with returns m with its missing parts filled in from before.
func (m hardware) with(before hardware) hardware {
	return hardware{cmp.Or(m.id, before.id), cmp.Or(m.uuid, before.uuid)}
}

// normalizeUUID normalizes a machine's UUID, which kernels and hypervisors report
// in different forms. The result is in lower case. The first three fields may
// have either byte order, so it picks the one that sorts first. (SMBIOS 3.7,
// section 7.2.1, requires little-endian since version 2.6, but not all
// hypervisors comply; see dmi_save_uuid in Linux.)
func normalizeUUID(uuid string) string {
	u := strings.ToLower(uuid)
	if len(u) != len("00112233-4455-6677-8899-aabbccddeeff") {
		return u
	}
	swapped := u[6:8] + u[4:6] + u[2:4] + u[0:2] + "-" + u[11:13] + u[9:11] + "-" + u[16:18] + u[14:16] + u[18:]
	return min(u, swapped)
}
