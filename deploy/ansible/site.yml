# Installs, configures and upgrades vipd: ansible-playbook -i hosts.yml site.yml
- name: Install and configure vipd
  hosts: vipd
  pre_tasks:
    - name: Install the service of this example
      ansible.builtin.package:
        name: "{{ 'httpd' if ansible_facts.os_family == 'RedHat' else 'apache2' }}"
  roles: [vipd]

- name: Restart vipd where the running version is not the installed one
  hosts: vipd
  serial: 1 # the VIP moves at most twice, and the other hosts stay up
  tasks:
    - name: Restart vipd
      ansible.builtin.include_role:
        name: vipd
        tasks_from: restart
