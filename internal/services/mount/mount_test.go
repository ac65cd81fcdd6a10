package mount

import "testing"

func TestSourceIsADeviceAShareOrNeither(t *testing.T) {
	type verdict struct{ device, share bool }
	device, share, neither := verdict{device: true}, verdict{share: true}, verdict{}
	for s, want := range map[Source]verdict{
		{}:                        neither,
		{"/dev/sdb1", "ext4", ""}: device,
		{"/dev/vg/db", "", "ro"}:  device,
		{"UUID=0a1b", "xfs", ""}:  device,
		{"LABEL=db", "auto", ""}:  device,
		{"tank/db", "zfs", ""}:    device,
		{"/dev/disk/by-path/ip-192.0.2.1:/lun", "", ""}: device,
		{"/dev/zram0", "", ""}:                          neither,
		{"/swapfile", "", ""}:                           neither,
		{"/dev/none", "tmpfs", ""}:                      neither,
		{"/dev/dri", "none", "bind"}:                    neither,
		{"nas:/db", "nfs4", "hard"}:                     share,
		{"nas:/db", "", ""}:                             share,
		{"//nas/db", "auto", ""}:                        share,
		{"nas:/db", "nfs", "ro,rw"}:                     share,
		{"nas:/db", "nfs", "hard,ro"}:                   neither,
	} {
		if got := (verdict{s.IsDevice(), s.IsWritableShare()}); got != want {
			t.Errorf("%+v: got %+v, want %+v", s, got, want)
		}
	}
}
