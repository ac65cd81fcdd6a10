# For a play with "serial: 1". A host that is in no cluster is left alone.
- name: Ask which version is installed
  ansible.builtin.command: vipd version -o json
  register: vipd_installed
  changed_when: false

- name: Wait until every VIP has a holder and all voters answer
  ansible.builtin.command: vipd status -o json
  register: vipd_status
  changed_when: false
  retries: 60
  delay: 1
  until:
    - vipd_status.stdout | length > 0
    - vipd_now.cluster.id == '' or (vipd_unheld | length == 0 and vipd_now.cluster.quorum.reachable == vipd_voters | length)
  failed_when: vipd_status.stdout | length == 0
  vars:
    vipd_now: "{{ vipd_status.stdout | from_json }}"
    vipd_voters: "{{ vipd_now.cluster.members | selectattr('voter') | list }}"
    vipd_unheld: "{{ ([vipd_now] + vipd_now.groups | default([], true)) | selectattr('vip.addresses') | rejectattr('holder') | list }}"

# Beside a release that is too old, the command refuses and says what to do.
- name: Restart vipd, which keeps the VIPs and the service
  ansible.builtin.command: vipd restart
  changed_when: true
  when:
    - (vipd_status.stdout | from_json).cluster.id != ''
    - (vipd_status.stdout | from_json).node.version != (vipd_installed.stdout | from_json).version
