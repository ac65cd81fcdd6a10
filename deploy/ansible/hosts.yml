# Example inventory: three hosts, with Apache on the VIP 10.11.12.20.
vipd:
  hosts:
    vm1: {ansible_host: 10.11.12.4}
    vm2: {ansible_host: 10.11.12.5}
    vm3: {ansible_host: 10.11.12.6}
  vars:
    ansible_user: root
    vipd_package: vipd.deb        # a file next to this one, or "vipd=1.2.3" to install from a repository
    # vipd_secret is in secret.yml, see docs/install.md.
    vipd_config:                  # /etc/vipd/vipd.yaml, the same on all hosts; each needs its own host name
      cluster:                    # automatic bootstrap
        expect: "{{ groups.vipd | map('extract', hostvars, 'ansible_host') }}"
        secret_file: /etc/vipd/secret
      # witness: {url: "pair://available"}  # for two hosts; see docs/two-hosts.md
      vip:
        interface: eth0
        addresses: [10.11.12.20]
      services:                   # run on the holder only; the role takes them out of the boot
        - unit: "{{ 'httpd' if ansible_facts.os_family == 'RedHat' else 'apache2' }}.service"
          liveness: 80            # replaces a frozen Apache, and warns of a full one
