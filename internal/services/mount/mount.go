// Package mount tells from the definition of a mount whether other hosts can reach its data.
package mount

import (
	"slices"
	"strings"
)

// Source is the definition of a mount or of swap space, as in fstab(5). The zero value is neither a device nor a share.
type Source struct{ What, Type, Options string }

const (
	networkTypes = "9p beegfs ceph cifs davfs efs fuse.ceph fuse.glusterfs fuse.sshfs glusterfs lustre nfs nfs4 smb3 smbfs sshfs virtiofs"
	memoryTypes  = "overlay ramfs tmpfs"
	// devicePrefixes begin the name of a block device.
	devicePrefixes = "/dev/ UUID= LABEL= PARTUUID= PARTLABEL= ID="
	// localPrefixes begin the paths in /dev that no other host can reach.
	localPrefixes = "/dev/ram /dev/shm/ /dev/zram"
)

// IsDevice reports whether s is on a block device, which must not be mounted on two hosts.
func (s Source) IsDevice() bool {
	if s.binds() || among(s.Type, networkTypes) || among(s.Type, memoryTypes) {
		return false
	}
	return s.Type == "zfs" || (begins(s.What, devicePrefixes) && !begins(s.What, localPrefixes))
}

// IsWritableShare reports whether s is a network file system that is mounted for writing.
func (s Source) IsWritableShare() bool {
	network := among(s.Type, networkTypes)
	if s.Type == "" || s.Type == "auto" { // mount(8) then goes by the form of the source
		network = strings.HasPrefix(s.What, "//") || (!strings.HasPrefix(s.What, "/") && strings.Contains(s.What, ":/"))
	}
	return network && !s.binds() && s.last("ro rw") != "ro"
}

func (s Source) binds() bool { return s.last("bind rbind") != "" }

// last returns the last option that is in the list, or "".
func (s Source) last(list string) string {
	for _, option := range slices.Backward(strings.Split(s.Options, ",")) {
		if among(option, list) {
			return option
		}
	}
	return ""
}

func among(word, list string) bool { return slices.Contains(strings.Fields(list), word) }

func begins(text, prefixes string) bool {
	return slices.ContainsFunc(strings.Fields(prefixes), func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}
