# Path of a .deb or .rpm on the control node, or a package name in one of the hosts' repositories.
vipd_package: vipd

# A service that a notify script starts, if any. The role disables it, so that only vipd starts it.
# It does that by itself for the units under "services" in vipd_config.
vipd_service: ""

# The shared secret for cluster.secret_file. If empty, bootstrap manually (vipd init, vipd join).
vipd_secret: ""

# Contents of /etc/vipd/vipd.yaml; see docs/configuration.md. The key vip or groups is required.
vipd_config: {}
