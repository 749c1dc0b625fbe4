# A running founder would see its new config.toml at once, take the lease, and lose it again with its restart.
- name: Stop the founder
  ansible.builtin.systemd:
    name: "{{ rt_unit }}"
    state: stopped
  when: rt_host.running

- name: Configure the member
  ansible.builtin.import_tasks: configure.yml

# The others may need the vote of an existing member, whatever is wrong with its node.
- name: Examine the host
  roundtable_doctor:
    host: "{{ inventory_hostname }}"
    home: "{{ rt_home }}"
    chain_api: "{{ roundtable_chain_api }}"
    only_warn: "{{ rt_host.has_log }}"

- name: Start the manager
  ansible.builtin.systemd:
    name: "{{ rt_unit }}"
    state: restarted
    enabled: true
    daemon_reload: true

- name: Note the start
  ansible.builtin.set_fact:
    rt_started: true
