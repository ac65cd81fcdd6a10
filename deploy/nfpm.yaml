# The packages' metadata, for https://nfpm.goreleaser.com. tools/package appends the files that tools/install lists.
name: vipd
version: ${VERSION}
version_schema: none
arch: ${ARCH}
platform: linux
section: net
priority: optional
maintainer: The vipd authors <vipd@users.noreply.github.com> # issues are read, mail is not
description: |
  Virtual IP failover daemon
  Keeps a virtual IP (VIP) on one of several hosts, and
  runs its service there. The hosts elect the holder with Raft.
  Runs keepalived's notify scripts unchanged.
homepage: https://github.com/vipd/vipd
license: Apache-2.0
umask: 0o022
scripts:
  postinstall: deploy/package/postinstall.sh
  preremove: deploy/package/preremove.sh
  postremove: deploy/package/postremove.sh
overrides: # for userdel and groupadd
  deb: {depends: [passwd], suggests: [resource-agents]}
  rpm: {depends: [shadow-utils], scripts: {preinstall: deploy/package/preinstall.sh}}
rpm:
  group: System Environment/Daemons
  buildhost: vipd # hide the builder's host name
# What only one kind of package has. This key must be the last.
contents:
  - {src: dist/.package/copyright, dst: /usr/share/doc/vipd/copyright, file_info: {mode: 0644}, packager: deb}
  - {src: dist/.package/changelog.gz, dst: /usr/share/doc/vipd/changelog.gz, file_info: {mode: 0644}, packager: deb}
  - {src: deploy/package/lintian-overrides, dst: /usr/share/lintian/overrides/vipd, file_info: {mode: 0644}, packager: deb}
  - {src: deploy/package/needrestart.conf, dst: /etc/needrestart/conf.d/vipd.conf, type: config, file_info: {mode: 0644}, packager: deb}
  - {src: LICENSE, dst: /usr/share/licenses/vipd/LICENSE, file_info: {mode: 0644}, packager: rpm}
  - {dst: /etc/vipd, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/licenses/vipd, type: dir, file_info: {mode: 0755}, packager: rpm}
  # On Debian, postinstall.sh copies these examples to /etc/vipd. Unlike dpkg, rpm does not prompt about them, and an
  # upgrade would delete them if they were no longer packaged (%config in spec(5)).
  - {src: deploy/examples/vipd.yaml, dst: /etc/vipd/vipd.yaml, type: config|noreplace, file_info: {mode: 0640, group: vipd}, packager: rpm}
  - {src: deploy/examples/notify.sh, dst: /etc/vipd/notify.sh, type: config|noreplace, file_info: {mode: 0755}, packager: rpm}
  - {src: deploy/examples/check.sh, dst: /etc/vipd/check.sh, type: config|noreplace, file_info: {mode: 0755}, packager: rpm}
