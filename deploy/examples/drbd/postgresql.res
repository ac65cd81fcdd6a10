# /etc/drbd.d/postgresql.res, the same on both hosts; see vipd.yaml. The resource is named after its minor number,
# because drbd-promote@.service passes its name to drbdsetup, which takes only a number with the DRBD 8.4 in Linux.
resource "0" {
	device /dev/drbd0;
	disk /dev/disk/by-id/local;
	meta-disk internal;
	net {
		protocol C; # a write is complete when both disks have it
		ping-timeout 30; # 3 s: a peer that is only busy must not be switched off
	}
	disk {
		fencing resource-and-stonith; # without its peer, a primary completes no write until the handler succeeds
	}
	handlers {
		fence-peer /etc/drbd.d/switch-peer-off.sh;
	}
	on vm1 {
		address 10.11.12.4:7789;
	}
	on vm2 {
		address 10.11.12.5:7789;
	}
}
