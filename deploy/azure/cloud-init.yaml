#cloud-config
# First-boot setup for an Azure VM of the Debian or the RHEL family. azuredeploy.json and main.tf fill in the variables.
# Apache is an example. For another service, change the package and the unit.
write_files:
  - path: /etc/vipd/vipd.yaml
    content: |
      node:
        address: ${address}
      cluster:                        # automatic bootstrap
        expect: [${members}]
        secret_file: /etc/vipd/secret
      witness: ${witness}             # the third vote of two VMs
      vip:
        interface: lo                 # with the load balancer's "Floating IP", packets arrive addressed to the VIP
        addresses: [${floating}]
        announce: false               # Azure ignores gratuitous ARP
      relay: true                     # a standby forwards packets for the VIP to the holder
      quiet: true                     # until the service is up, clients retry instead of being refused
      services:                       # run on the holder only
        - {unit: apache2.service, liveness: 80}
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
runcmd:
  - |
    set -e
    sysctl --quiet --load /etc/sysctl.d/60-azure-probe.conf
    curl --fail --silent --show-error --location --retry 60 --retry-delay 5 --retry-all-errors --output /root/vipd '${package_url}'
    echo '${package_sha256}  /root/vipd' | sha256sum --check
    if command -v dnf; then
      mv /root/vipd /root/vipd.rpm
      dnf install --assumeyes /root/vipd.rpm firewalld httpd
      sed -i s/apache2/httpd/ /etc/vipd/vipd.yaml
      firewall-offline-cmd --add-port=7600/tcp --add-port=7600/udp --add-port=761/tcp --add-port=${service_port}/tcp
      systemctl enable firewalld
      systemctl restart firewalld
    else
      mv /root/vipd /root/vipd.deb
      apt-get install --yes --option DPkg::Lock::Timeout=900 /root/vipd.deb apache2 # a VM extension may be installing too
      systemctl disable --now apache2 # vipd starts it on the holder
    fi
    hostname >/var/www/html/index.html
    systemctl enable --now vipd
