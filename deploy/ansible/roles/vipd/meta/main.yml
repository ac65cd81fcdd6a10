galaxy_info:
  role_name: vipd
  namespace: vipd
  author: The vipd authors
  description: A floating IP address on one of several hosts, with its service
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [bookworm]
dependencies: []
