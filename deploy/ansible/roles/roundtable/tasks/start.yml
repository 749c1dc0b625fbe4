# A running founder would see its new config.toml at once, take the lease, and lose it again with its restart.
- name: Stop the founder
  ansible.builtin.systemd:
    name: roundtable
    state: stopped
  when: rt_host.running

- name: Configure the member
  ansible.builtin.import_tasks: configure.yml

- name: Start the manager
  ansible.builtin.systemd:
    name: roundtable
    state: restarted
    enabled: true
    daemon_reload: true

- name: Note the start
  ansible.builtin.set_fact:
    rt_started: true
