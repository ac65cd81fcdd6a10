#cloud-config
# First-boot setup for Debian: installs Apache and vipd, and bootstraps the cluster automatically.
# Use the same file on all machines. Fill in your addresses, the secret and the package URL.
write_files:
  - path: /etc/vipd/vipd.yaml
    permissions: "0640"
    content: |
      cluster:
        expect: [10.11.12.4, 10.11.12.5, 10.11.12.6]
        secret_file: /etc/vipd/secret
      # witness: {url: "pair://available"}  # for two hosts; see docs/two-hosts.md
      vip:
        interface: eth0
        addresses: [10.11.12.20]
      services:                       # run on the holder only
        - {unit: apache2.service, liveness: 80}
  - path: /etc/vipd/secret
    permissions: "0600"
    content: SECRET                   # openssl rand -hex 32
package_update: true
packages: [apache2, curl]
runcmd:
  - |
    set -e
    systemctl disable --now apache2 # vipd starts it on the holder
    for attempt in $(seq 60); do # the network may not be ready, and curl before 7.71 retries few errors
      curl --fail --silent --show-error --location --output /root/vipd.deb 'https://example.org/vipd.deb' && break
      sleep 5
    done
    apt-get install --yes --option DPkg::Lock::Timeout=900 /root/vipd.deb # a VM extension may be installing too
    chgrp vipd /etc/vipd/vipd.yaml # the package has created that group
    systemctl enable --now vipd
