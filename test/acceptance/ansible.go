package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// ansible lets the administrator's machine set the hosts up again. The hosts form their cluster by
// themselves.
func (s *site) ansible(ctx context.Context) error {
	if s.otherAnsible != "" {
		if err := s.admin.CopyIn(s.otherAnsible); err != nil {
			return err
		}
		if _, err := run(ctx, s.admin, "ln -sf '"+s.otherAnsible+"'/bin/ansible-playbook /usr/local/bin"); err != nil {
			return err
		}
	}
	version, err := run(ctx, s.admin, "ansible-playbook --version </dev/null | sed -n 1p")
	if err != nil {
		return err
	}
	s.remark = strings.TrimSpace(version)
	key, err := run(ctx, s.admin, "[ -e .ssh/id_ed25519 ] || ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519 && cat .ssh/id_ed25519.pub")
	if err != nil {
		return err
	}
	if err := s.everywhere(ctx, "mkdir -p .ssh && echo '"+strings.TrimSpace(key)+"' >>.ssh/authorized_keys"); err != nil {
		return err
	}
	if _, err := run(ctx, s.admin, `echo "vipd_secret: $(openssl rand -hex 32)" >ansible/secret.yml`); err != nil {
		return err
	}
	if err := s.play(ctx, "vipd_*.deb"); err != nil {
		return err
	}
	return s.inTurn(ctx, func() error { return s.haveOneFile(ctx) }, func() error { return s.doctor(ctx) })
}

// ansiblePair edits the inventory as docs/install.md says.
func (s *site) ansiblePair(ctx context.Context) error {
	if _, err := run(ctx, s.admin, `sed -i '/vm3:/d; s/# witness:/witness:/' ansible/hosts.yml`); err != nil {
		return err
	}
	return s.ansible(ctx)
}

// agentSetUp installs an OCF agent whose resource is a file.
const agentSetUp = `install -D /dev/stdin /usr/lib/ocf/resource.d/lab/File <<'END'
#!/bin/sh
case $1 in
meta-data) echo "<resource-agent name='File'><actions>$(printf '<action name="%s" timeout="20s"/>' start stop monitor)</actions></resource-agent>" ;;
start) touch /run/resource ;;
stop) rm -f /run/resource ;;
monitor) [ -e /run/resource ] || exit 7 ;;
esac
END`

// ansibleResource adds an OCF item and a bare unit name to that pair.
func (s *site) ansibleResource(ctx context.Context) error {
	err := errors.Join(s.everywhere(ctx, agentSetUp), perform(ctx, []action{
		{s.hosts[0], "vipd pair confirm", ""},
		{s.admin, `sed -i s/available/confirm/ ansible/hosts.yml`, ""},
		{s.admin, `printf '        - %s\n' '{name: file, ocf: "lab:File"}' cron.service >>ansible/hosts.yml`, ""},
	}))
	if err != nil {
		return err
	}
	if err := s.play(ctx, "next/vipd_*.deb"); err != nil {
		return err
	}
	const follows = `! systemctl is-enabled cron && if [ $(vipd leader) = $(hostname) ]; then [ -e /run/resource ]; else [ ! -e /run/resource ]; fi`
	return eventually(ctx, time.Minute, func() error { return s.everywhere(ctx, follows) })
}

// ansibleUpgrade has the role install the next version, and restart vipd on one host after the
// other.
func (s *site) ansibleUpgrade(ctx context.Context) error {
	return s.unnoticed(ctx, func(*lab.System) error { return s.play(ctx, "next/vipd_*.deb") })
}

// play runs the example playbook with a package.
func (s *site) play(ctx context.Context, file string) error {
	_, err := run(ctx, s.admin, "cp "+file+" ansible/vipd.deb && cd ansible && "+
		"ANSIBLE_HOST_KEY_CHECKING=False ansible-playbook -i hosts.yml site.yml -e @secret.yml")
	return err
}
