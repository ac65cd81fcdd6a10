#cloud-config
# Like cloud-init.yaml, for a small third VM that votes but never holds the VIP.
write_files:
  - path: /etc/vipd/vipd.yaml
    permissions: "0640"
    content: |
      node:
        witness: true
      cluster:
        expect: [${members}]
        secret_file: /etc/vipd/secret
      azure:
        scheduled_events: true
  - path: /etc/vipd/secret
    permissions: "0600"
    encoding: b64
    content: "${secret}"
runcmd:
  - |
    set -ef
    url=$(echo '${package_url}' | base64 --decode)
    sum=$(echo '${package_sha256}' | base64 --decode)
    for attempt in $(seq 60); do # the network may not be ready, and curl before 7.71 retries few errors
      curl --fail --silent --show-error --location --output /root/vipd --globoff --url "$url" && break
      sleep 5
    done
    printf '%s  /root/vipd\n' "$sum" | sha256sum --check
    if command -v dnf; then
      mv /root/vipd /root/vipd.rpm
      dnf install --assumeyes /root/vipd.rpm firewalld
      firewall-offline-cmd --add-port=7600/tcp
      systemctl enable firewalld
      systemctl restart firewalld
    else
      mv /root/vipd /root/vipd.deb
      apt-get install --yes --option DPkg::Lock::Timeout=900 /root/vipd.deb # a VM extension may be installing too
    fi
    chgrp vipd /etc/vipd/vipd.yaml # the package has created that group
    systemctl enable --now vipd
