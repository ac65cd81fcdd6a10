# shellcheck shell=bash
# What tools/kernels and tools/watchdogs need to boot Debian's kernels. They set work, a temporary directory, and modules.

declare -A suites=([5.10]=bullseye [6.1]=bookworm [6.12]=trixie)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/vipd-kernels
mirror=${DEBIAN_MIRROR:-http://deb.debian.org/debian}

fail() { echo "${0##*/}: $*" >&2 && exit 1; }

# fetch SUITE DIRECTORY downloads the suite's kernel, and keeps the image and the modules that the tests need. The package
# lists of this machine stay as they are.
fetch() {
	local apt=$work/apt-$1 package release module
	mkdir -p "$apt"/{lists/partial,cache,empty,kernel,kept}
	echo "deb [arch=amd64 target=Packages signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $1 main" >"$apt/sources.list"
	local options=(-qq -o APT::Sandbox::User=root -o Dir::State::status=/dev/null -o Dir::State::Lists="$apt/lists" -o Dir::Cache="$apt/cache"
		-o Dir::Etc::SourceList="$apt/sources.list" -o Dir::Etc::SourceParts="$apt/empty")
	apt-get "${options[@]}" --error-on=any update || fail "$mirror does not serve $1; set DEBIAN_MIRROR to a mirror that does"
	package=$(apt-cache "${options[@]}" show linux-image-amd64 | sed -n 's/^Depends: \(linux-image-[^ ]*\).*/\1/p')
	release=${package#linux-image-}
	(cd "$apt" && apt-get "${options[@]}" download "$package")
	dpkg-deb --fsys-tarfile "$apt"/*.deb | tar -x -C "$apt/kernel" --exclude={sound,gpu,media,wireless,ethernet,scsi,usb,infiniband,staging}
	[[ -d $apt/kernel/lib ]] || ln -s usr/lib "$apt/kernel/lib"
	depmod -b "$apt/kernel" "$release"
	local kept=$apt/kept/root/lib/modules/$release
	install -D -m 0644 -t "$kept" "$apt/kernel/lib/modules/$release"/modules.{order,builtin,builtin.modinfo}
	modprobe --dirname "$apt/kernel" --set-version "$release" --all --show-depends "${modules[@]}" | awk '$1 == "insmod" {print $2}' |
		while read -r module; do xz -dcf "$module" >"$kept/$(basename "$module" .xz)"; done
	depmod -b "$apt/kept/root" "$release"
	cp "$apt/kernel/boot/vmlinuz-$release" "$apt/kept/vmlinuz"
	mkdir -p "$cache"
	rm -rf "$2.part"
	mv "$apt/kept" "$2.part"
	mv "$2.part" "$2"
}

# prepare VERSION sets kernel to the directory of its image, and writes the initramfs $work/VERSION.cpio from $work/root.
prepare() {
	kernel=$cache/${suites[$1]}-$(cksum <<<"${modules[*]}" | cut -d' ' -f1)
	[[ -d $kernel ]] || fetch "${suites[$1]}" "$kernel"
	{ archive "$work/root" && archive "$kernel/root"; } >"$work/$1.cpio"
}

archive() { (cd "$1" && find . | busybox cpio -o -H newc 2>/dev/null); }

# begin_root PROGRAM… makes the guest's file system in $work/root, with vipd and programs of this machine.
begin_root() {
	local root=$work/root program
	mkdir -p "$root"/{bin,sbin,etc,proc,sys,dev,run,tmp,var}
	CGO_ENABLED=0 go build -ldflags '-s -w' -o "$root/bin/vipd" ./cmd/vipd
	for program in busybox bash modprobe "$@"; do
		program=$(command -v "$program") || fail "a program is missing: sudo tools/deps qemu kernels"
		cp "$program" "$root/bin"
		{ ldd "$program" 2>/dev/null || true; } | awk '{ for (i = 1; i <= NF; i++) if ($i ~ /^\//) print $i }' | xargs -r cp --parents -t "$root"
	done
	ln -s ../bin/modprobe "$root/sbin/modprobe"
	ln -s bash "$root/bin/sh"
	ln -s ../run "$root/var/run"
	echo 'root:x:0:0::/:/bin/sh' >"$root/etc/passwd"
}

# check_versions VERSION… fails unless this machine can boot them.
check_versions() {
	(($#)) || fail "usage: $0 VERSION…, of ${!suites[*]}"
	local version
	for version; do [[ -v suites[$version] ]] || fail "Debian has no kernel $version here; choose from ${!suites[*]}"; done
	[[ $(uname -m) == x86_64 ]] || fail "the guest runs this machine's programs, and Debian's kernels for x86_64"
}
