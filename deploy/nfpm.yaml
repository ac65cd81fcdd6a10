# Package contents. tools/package builds the packages with https://nfpm.goreleaser.com.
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
contents:
  - {src: "bin/vipd-${ARCH}", expand: true, dst: /usr/bin/vipd, file_info: {mode: 0755}}
  - {src: deploy/vipd.service, dst: /usr/lib/systemd/system/vipd.service, file_info: {mode: 0644}}
  - {src: deploy/vipd@.service, dst: /usr/lib/systemd/system/vipd@.service, file_info: {mode: 0644}}
  - {src: deploy/vipd-close.service, dst: /usr/lib/systemd/system/vipd-close.service, file_info: {mode: 0644}}
  - {src: deploy/vipd-close@.service, dst: /usr/lib/systemd/system/vipd-close@.service, file_info: {mode: 0644}}
  - {src: deploy/vipd-scripts.socket, dst: /usr/lib/systemd/system/vipd-scripts.socket, file_info: {mode: 0644}}
  - {src: deploy/vipd-scripts.service, dst: /usr/lib/systemd/system/vipd-scripts.service, file_info: {mode: 0644}}
  - {src: deploy/vipd-scripts@.socket, dst: /usr/lib/systemd/system/vipd-scripts@.socket, file_info: {mode: 0644}}
  - {src: deploy/vipd-scripts@.service, dst: /usr/lib/systemd/system/vipd-scripts@.service, file_info: {mode: 0644}}
  - {src: deploy/vipd-witness.service, dst: /usr/lib/systemd/system/vipd-witness.service, file_info: {mode: 0644}}
  - {src: deploy/vipd-reboot.service, dst: /usr/lib/systemd/system/vipd-reboot.service, file_info: {mode: 0644}}
  - {src: deploy/vipd-sleep.service, dst: /usr/lib/systemd/system/vipd-sleep.service, file_info: {mode: 0644}}
  - {src: ../vipd-reboot.service, dst: /usr/lib/systemd/system/reboot.target.wants/vipd-reboot.service, type: symlink}
  - {src: ../vipd-reboot.service, dst: /usr/lib/systemd/system/kexec.target.wants/vipd-reboot.service, type: symlink}
  - {src: ../vipd-sleep.service, dst: /usr/lib/systemd/system/sleep.target.requires/vipd-sleep.service, type: symlink}
  - {src: deploy/completion.bash, dst: /usr/share/bash-completion/completions/vipd, file_info: {mode: 0644}}
  - {src: deploy/completion.fish, dst: /usr/share/fish/vendor_completions.d/vipd.fish, file_info: {mode: 0644}}
  - {src: deploy/completion.zsh, dst: /usr/share/zsh/vendor-completions/_vipd, file_info: {mode: 0644}, packager: deb}
  - {src: deploy/completion.zsh, dst: /usr/share/zsh/site-functions/_vipd, file_info: {mode: 0644}, packager: rpm}
  - {src: deploy/sysusers.conf, dst: /usr/lib/sysusers.d/vipd.conf, file_info: {mode: 0644}}
  # Documentation. On Debian, postinstall.sh copies some examples to /etc/vipd.
  - {src: deploy/examples/*.sh, dst: /usr/share/doc/vipd/examples/, file_info: {mode: 0755}}
  - {src: deploy/examples/*.conf, dst: /usr/share/doc/vipd/examples/, file_info: {mode: 0644}}
  - {src: deploy/examples/50-vipd.rules, dst: /usr/share/doc/vipd/examples/50-vipd.rules, file_info: {mode: 0644}}
  - {src: deploy/examples/vipd.yaml, dst: /usr/share/doc/vipd/examples/vipd.yaml, file_info: {mode: 0644}}
  - {src: deploy/examples/bgp/*, dst: /usr/share/doc/vipd/examples/bgp/, file_info: {mode: 0644}}
  - {src: deploy/examples/conntrackd/*, dst: /usr/share/doc/vipd/examples/conntrackd/, file_info: {mode: 0644}}
  - {src: deploy/examples/drbd/*, dst: /usr/share/doc/vipd/examples/drbd/, file_info: {mode: 0644}}
  - {src: deploy/examples/haproxy/*, dst: /usr/share/doc/vipd/examples/haproxy/, file_info: {mode: 0644}}
  - {src: deploy/examples/kubernetes/*, dst: /usr/share/doc/vipd/examples/kubernetes/, file_info: {mode: 0644}}
  - {src: deploy/container/vipd-pod.yaml, dst: /usr/share/doc/vipd/examples/kubernetes/vipd-pod.yaml, file_info: {mode: 0644}}
  - {src: deploy/examples/lvs/*, dst: /usr/share/doc/vipd/examples/lvs/, file_info: {mode: 0644}}
  - {src: deploy/examples/nat-gateway/*, dst: /usr/share/doc/vipd/examples/nat-gateway/, file_info: {mode: 0644}}
  - {src: deploy/examples/shared-disk/*, dst: /usr/share/doc/vipd/examples/shared-disk/, file_info: {mode: 0644}}
  - {src: deploy/examples/patroni/*, dst: /usr/share/doc/vipd/examples/patroni/, file_info: {mode: 0644}}
  - {src: deploy/prometheus/alerts.yml, dst: /usr/share/doc/vipd/examples/prometheus-alerts.yml, file_info: {mode: 0644}}
  - {src: deploy/grafana/vipd.json, dst: /usr/share/doc/vipd/examples/grafana-dashboard.json, file_info: {mode: 0644}}
  - {src: README.md, dst: /usr/share/doc/vipd/README.md, file_info: {mode: 0644}}
  - {src: README.zh-CN.md, dst: /usr/share/doc/vipd/README.zh-CN.md, file_info: {mode: 0644}}
  - {src: docs/*.md, dst: /usr/share/doc/vipd/docs/, file_info: {mode: 0644}}
  - {src: docs/*.png, dst: /usr/share/doc/vipd/docs/, file_info: {mode: 0644}}
  - {src: docs/*.svg, dst: /usr/share/doc/vipd/docs/, file_info: {mode: 0644}}
  - {src: dist/.package/vipd.8.gz, dst: /usr/share/man/man8/vipd.8.gz, file_info: {mode: 0644}}
  - {src: dist/.package/vipd.yaml.5.gz, dst: /usr/share/man/man5/vipd.yaml.5.gz, file_info: {mode: 0644}}
  - {src: deploy/vipd.schema.json, dst: /usr/share/vipd/vipd.schema.json, file_info: {mode: 0644}}
  - {src: deploy/examples/event-mail.sh, dst: /usr/share/vipd/event-mail.sh, file_info: {mode: 0755}}
  - {src: deploy/package/copyright, dst: /usr/share/doc/vipd/copyright, file_info: {mode: 0644}, packager: deb}
  - {src: dist/.package/changelog.gz, dst: /usr/share/doc/vipd/changelog.gz, file_info: {mode: 0644}, packager: deb}
  - {src: deploy/package/lintian-overrides, dst: /usr/share/lintian/overrides/vipd, file_info: {mode: 0644}, packager: deb}
  - {src: deploy/package/needrestart.conf, dst: /etc/needrestart/conf.d/vipd.conf, type: config, file_info: {mode: 0644}, packager: deb}
  - {src: LICENSE, dst: /usr/share/licenses/vipd/LICENSE, file_info: {mode: 0644}, packager: rpm}
  # Own the directories, or rpm leaves them behind.
  - {dst: /etc/vipd, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/lib/systemd/system/reboot.target.wants, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/lib/systemd/system/kexec.target.wants, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/lib/systemd/system/sleep.target.requires, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/vipd, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd/docs, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd/examples, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd/examples/bgp, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd/examples/conntrackd, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd/examples/drbd, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd/examples/haproxy, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd/examples/kubernetes, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd/examples/lvs, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd/examples/nat-gateway, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd/examples/patroni, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/doc/vipd/examples/shared-disk, type: dir, file_info: {mode: 0755}, packager: rpm}
  - {dst: /usr/share/licenses/vipd, type: dir, file_info: {mode: 0755}, packager: rpm}
  # Unlike dpkg, rpm does not prompt about these, and an upgrade would delete them if they were no
  # longer packaged (%config in spec(5)).
  - {src: deploy/examples/vipd.yaml, dst: /etc/vipd/vipd.yaml, type: config|noreplace, file_info: {mode: 0640, group: vipd}, packager: rpm}
  - {src: deploy/examples/notify.sh, dst: /etc/vipd/notify.sh, type: config|noreplace, file_info: {mode: 0755}, packager: rpm}
  - {src: deploy/examples/check.sh, dst: /etc/vipd/check.sh, type: config|noreplace, file_info: {mode: 0755}, packager: rpm}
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
