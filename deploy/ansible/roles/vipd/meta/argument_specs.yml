argument_specs:
  main:
    short_description: Installs and configures vipd, and starts it
    options:
      vipd_package:
        type: str
        description: A .deb or .rpm on the machine where Ansible runs, or the name of a package in a repository.
      vipd_service:
        type: str
        description: A service that a notify script starts. The units under "services" in vipd_config need not be named here.
      vipd_secret:
        type: str
        no_log: true
        description: The content of /etc/vipd/secret.
      vipd_config:
        type: dict
        description: The content of /etc/vipd/vipd.yaml.
