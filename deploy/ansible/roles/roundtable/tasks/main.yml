# Checks all hosts, then installs and starts those that are not running. Running members are left to update.yml.
- name: Check the variables and the hosts
  ansible.builtin.import_tasks: check.yml

- name: Upload the package
  ansible.builtin.copy:
    src: "{{ roundtable_package | realpath }}"
    dest: "{{ rt_package }}"
    mode: "0644"
  register: rt_upload

- name: Check the configuration
  ansible.builtin.import_tasks: validate.yml

# The running members take part too: another cluster may upgrade their package here.
- name: Install and start the members that do not run
  ansible.builtin.include_tasks: install.yml
  when: not ansible_check_mode and rt_everyone | rejectattr('running') | list | length > 0

- name: Report the members that do not run
  ansible.builtin.debug:
    msg: "{{ roundtable_id }} would be {{ 'started' if rt_host.has_home else 'installed' }}."
  changed_when: true
  when: ansible_check_mode and not rt_host.running

- name: Keep the CA key on a second member
  ansible.builtin.include_tasks: ca_key.yml
  when: rt_hosts | selectattr('has_ca_key') | list | length == 1

- name: List the member's finalizer keys as used
  ansible.builtin.include_tasks: used_keys.yml
  when: rt_host.has_log and rt_host.finalizers | length > 0

- name: Put the members in order
  ansible.builtin.add_host:
    name: "{{ item }}"
    groups: roundtable_update_order
  loop: "{{ rt_everyone | roundtable_update_order }}"
  changed_when: false
