# Brings one running member up to date. It never finalizes an upgrade: that closes the way back, and is left to the operator.
- name: Stop unless this is the only host in its batch
  ansible.builtin.fail:
    msg: "Members must be updated one at a time. Set serial: 1 on this play."
  when: ansible_play_batch | length > 1

- name: Check that the cluster can spare this member
  ansible.builtin.script:
    cmd: "{{ rt_wait }} spare --timeout {{ roundtable_health_timeout }}"
    executable: /usr/bin/python3
  check_mode: false
  changed_when: false

- name: Install the new version
  ansible.builtin.script: install-package.sh {{ rt_package }}
  when: rt_new_version and not ansible_check_mode

- name: Configure the member
  ansible.builtin.import_tasks: configure.yml

- name: Find out whether the running and the installed version can both reload
  ansible.builtin.shell: test -S {{ rt_home }}/run.sock && systemctl show --value --property CanReload roundtable
  register: rt_can_reload
  check_mode: false
  changed_when: false
  failed_when: false

- name: Apply the changes
  vars:
    changed_files: "{{ rt_files.results | select('changed') | map(attribute='item') | list }}"
    upgraded: "{{ rt_new_version or rt_host.runs_other_version }}"
    restart: >-
      {{ upgraded and rt_can_reload.stdout != 'yes'
         or rt_host.needs_restart or rt_config is changed or rt_service_settings is changed
         or changed_files | reject('match', rt_followed_files) | list | length > 0 }}
  block:
    # A holder hands production over before it stops. A reload leaves nodeos running.
    - name: Restart the manager if its program or settings have changed
      ansible.builtin.systemd:
        name: roundtable
        state: "{{ 'restarted' if restart else 'reloaded' if upgraded else 'started' }}"
        enabled: true
        daemon_reload: "{{ restart }}"

    - name: Wait until the member is in sync
      ansible.builtin.script:
        cmd: >-
          {{ rt_wait }} member --timeout {{ roundtable_sync_timeout }}
          {{ '--settle 5' if changed_files or rt_config is changed else '' }}
        executable: /usr/bin/python3
      changed_when: false
      when: restart or upgraded or changed_files | length > 0

- name: Check that the cluster is healthy
  ansible.builtin.script:
    cmd: "{{ rt_wait }} cluster --timeout {{ roundtable_health_timeout }}"
    executable: /usr/bin/python3
  changed_when: false
  when: inventory_hostname == ansible_play_hosts_all | last
