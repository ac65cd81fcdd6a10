- name: Copy the package
  ansible.builtin.copy:
    src: "{{ vipd_package }}"
    dest: "/var/cache/{{ vipd_package | basename }}"
    mode: "0644"
  when: vipd_package is search('\.(deb|rpm)$')

- name: Install the package from the file (Debian)
  ansible.builtin.apt:
    deb: "/var/cache/{{ vipd_package | basename }}"
  when: vipd_package is search('\.deb$')

- name: Install the package from the file (Red Hat)
  ansible.builtin.dnf:
    name: "/var/cache/{{ vipd_package | basename }}"
    disable_gpg_check: true
  when: vipd_package is search('\.rpm$')

- name: Install the package from a repository
  ansible.builtin.package:
    name: "{{ vipd_package }}"
    state: present
  when: vipd_package is not search('\.(deb|rpm)$')

- name: Write the secret
  ansible.builtin.copy:
    content: "{{ vipd_secret }}"
    dest: /etc/vipd/secret
    owner: root
    group: root
    mode: "0600"
  no_log: true
  when: vipd_secret | length > 0

- name: Write the configuration
  ansible.builtin.template:
    src: vipd.yaml.j2
    dest: /etc/vipd/vipd.yaml
    owner: root
    group: vipd
    mode: "0640" # scripts and agents may have passwords
    validate: sh -c 'vipd check - <"$0"' %s # via stdin: the temporary file's name is not a valid instance name
  notify: Reload vipd

- name: Check the configuration against this host
  ansible.builtin.command: vipd check
  changed_when: false

- name: Leave the services to vipd
  ansible.builtin.systemd:
    name: "{{ item.unit if item is mapping else item }}"
    enabled: false
  loop: "{{ [vipd_service] | select | list + vipd_sections | selectattr('services', 'defined') | map(attribute='services') | flatten }}"
  when: item is not mapping or item.unit is defined # an OCF resource has no unit
  vars:
    vipd_sections: "{{ [vipd_config] + (vipd_config.groups | default({}, true)).values() | list }}"

- name: Start vipd
  ansible.builtin.systemd:
    name: vipd
    enabled: true
    state: started
