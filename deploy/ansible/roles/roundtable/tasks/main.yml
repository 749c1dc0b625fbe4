# Checks all hosts, then installs and starts those that do not run. Members that run are left to update.yml.
- name: Check the variables and the hosts
  ansible.builtin.import_tasks: check.yml

- name: Upload the package
  ansible.builtin.copy:
    src: "{{ roundtable_package | realpath }}"
    dest: "{{ rt_package }}"
    mode: "0644"
  register: rt_upload

- name: Read the package's version
  ansible.builtin.include_tasks: survey.yml
  when: rt_upload is changed

- name: Install and start the members that do not run
  ansible.builtin.include_tasks: install.yml
  when: not ansible_check_mode and rt_hosts | rejectattr('running') | list

- name: Report the members that do not run
  ansible.builtin.debug:
    msg: "{{ roundtable_id }} would be {{ 'started' if rt_host.has_home else 'installed' }}."
  changed_when: true
  when: ansible_check_mode and not rt_host.running

- name: Keep the CA key on a second member
  ansible.builtin.include_tasks: ca_key.yml
  when: rt_hosts | selectattr('has_ca_key') | list | length == 1

# Unfit members come first, since the update may be their repair.
- name: Put the members in order, the holder last
  ansible.builtin.add_host:
    name: "{{ item }}"
    groups: roundtable_update_order
  loop: "{{ (unfit + standbys + running) | map(attribute='name') | unique }}"
  vars:
    running: "{{ rt_hosts | selectattr('running') | list }}"
    view: "{{ running | map(attribute='cluster') | select | first | default({'unfit': [], 'holder': ''}) }}"
    standbys: "{{ running | rejectattr('id', 'eq', view.holder) | list }}"
    unfit: "{{ standbys | selectattr('id', 'in', view.unfit) | list }}"
  changed_when: false
