#cloud-config
# First-boot setup for an Azure VM. azuredeploy.json and main.tf fill in the variables.
# Apache is an example. For another service, change the package, the unit and the check.
write_files:
  - path: /etc/vipd/vipd.yaml
    content: |
      node:
        address: ${address}
      cluster:                        # automatic bootstrap
        expect: [${members}]
        secret_file: /etc/vipd/secret
      vip:
        interface: lo                 # with the load balancer's "Floating IP", packets arrive addressed to the VIP
        addresses: [${floating}]
        announce: false               # Azure ignores gratuitous ARP
      relay: true                     # a standby forwards packets for the VIP to the holder
      quiet: true                     # until the service is up, clients retry instead of being refused
      services: [apache2.service]     # runs on the holder only
      checks:
        - name: web                   # notices an Apache that runs but does not answer
          when: holder
          http: {url: "http://127.0.0.1/"}
          fall: 2
      hooks:
        stop_last: true               # Apache may briefly run on two hosts. Remove this for a service that must not
      probe:
        listen: ${address}:761
      azure:
        scheduled_events: true        # move the VIP off a host before scheduled maintenance
  - path: /etc/vipd/secret
    permissions: "0600"
    content: "${secret}"
  - path: /etc/sysctl.d/60-azure-probe.conf
    content: |
      # Health probes can fail with timestamps: https://learn.microsoft.com/azure/load-balancer/load-balancer-custom-probe-overview
      net.ipv4.tcp_timestamps = 0
package_update: true
packages: [apache2]
runcmd:
  - |
    set -e
    sysctl --quiet --load /etc/sysctl.d/60-azure-probe.conf
    systemctl disable --now apache2 # vipd starts it on the holder
    curl --fail --silent --show-error --location --retry 60 --retry-delay 5 --retry-all-errors --output /root/vipd.deb '${package_url}'
    echo '${package_sha256}  /root/vipd.deb' | sha256sum --check
    apt-get install --yes --option DPkg::Lock::Timeout=900 /root/vipd.deb # a VM extension may be installing too
    systemctl enable --now vipd
