#cloud-config
# First-boot setup for an Azure VM of the Debian or the RHEL family. azuredeploy.json and main.tf fill in the variables.
# Those that can be any text arrive in base64, so that neither YAML nor the shell interprets them.
# Without the parameter "service" it runs Apache. Add your service's configuration to write_files.
write_files:
  - path: /etc/vipd/vipd.yaml
    permissions: "0640"
    content: |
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
        - {unit: apache2.service, liveness: ${service_port}}
      hooks: {stop_last: true}        # a web server may briefly run on two hosts, which shortens a switchover
      probe:
        listen: 761
      azure:
        scheduled_events: true        # move the VIP off a host before scheduled maintenance
  - path: /etc/vipd/secret
    permissions: "0600"
    encoding: b64
    content: "${secret}"
  - path: /etc/sysctl.d/60-azure-probe.conf
    content: |
      # Health probes can fail with timestamps: https://learn.microsoft.com/azure/load-balancer/load-balancer-custom-probe-overview
      net.ipv4.tcp_timestamps = 0
package_update: true
runcmd:
  - |
    set -ef
    url=$(echo '${package_url}' | base64 --decode)
    sum=$(echo '${package_sha256}' | base64 --decode)
    sysctl --quiet --load /etc/sysctl.d/60-azure-probe.conf
    for attempt in $(seq 60); do # the network may not be ready, and curl before 7.71 retries few errors
      curl --fail --silent --show-error --location --output /root/vipd --globoff --url "$url" && break
      sleep 5
    done
    printf '%s  /root/vipd\n' "$sum" | sha256sum --check
    chosen=$(echo '${service}' | base64 --decode)
    packages=$(echo '${service_packages}' | base64 --decode)
    service=$chosen
    if [ -z "$service" ]; then
      service=apache2
      ! command -v dnf || service=httpd
    fi
    [ -n "$packages" ] || packages=$(basename "$service" .service)
    quoted=$(printf '%s\n' "$service" | sed -e "s/'/''/g" -e 's|[\\&/]|\\&|g') # for YAML, and then for sed
    sed -i "s/unit: apache2.service/unit: '$quoted'/" /etc/vipd/vipd.yaml
    case $service in
    apache2* | httpd* | nginx* | haproxy*) ;;
    *) sed -i 's/, liveness: [0-9]*//; /stop_last/d' /etc/vipd/vipd.yaml ;; # it may have data to lose
    esac
    if command -v dnf; then
      mv /root/vipd /root/vipd.rpm
      dnf install --assumeyes /root/vipd.rpm firewalld $packages
      firewall-offline-cmd --add-port=7600/tcp --add-port=7600/udp --add-port=761/tcp --add-port=${service_port}/tcp
      systemctl enable firewalld
      systemctl restart firewalld
    else
      mv /root/vipd /root/vipd.deb
      export DEBIAN_FRONTEND=noninteractive
      # A VM extension may be installing too, and write_files may have configured the service.
      apt-get install --yes --option DPkg::Lock::Timeout=900 --option DPkg::Options::=--force-confold /root/vipd.deb $packages
    fi
    systemctl disable --now "$service" # vipd starts it on the holder
    if [ -z "$chosen" ] && [ -d /var/www/html ]; then hostname >/var/www/html/index.html; fi
    chgrp vipd /etc/vipd/vipd.yaml # the package has created that group
    systemctl enable --now vipd
