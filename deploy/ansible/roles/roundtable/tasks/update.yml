# Brings one running member up to date. It never finalizes an upgrade: that prevents a downgrade, so it is left to the
# operator.
- name: Stop unless this is the only host in its batch
  ansible.builtin.fail:
    msg: "Members must be updated one at a time. Set serial: 1 on this play."
  when: ansible_play_batch | length > 1

- name: Check that the cluster can spare this member
  roundtable_wait:
    condition: spare
    home: "{{ rt_home }}"
    unit: "{{ rt_unit }}"
    member: "{{ roundtable_id }}"
    timeout: "{{ roundtable_health_timeout }}"

- name: Install the new version
  ansible.builtin.script: install-package.sh {{ rt_package }}
  when: rt_new_version and not ansible_check_mode

- name: Configure the member
  ansible.builtin.import_tasks: configure.yml

# Runs even if nothing has changed; otherwise each rerun would spread a wrong key to one more member.
- name: Examine the host
  roundtable_doctor:
    host: "{{ inventory_hostname }}"
    home: "{{ rt_home }}"
    chain_api: "{{ roundtable_chain_api }}"

- name: Apply the changes
  vars:
    outdated: >-
      {{ rt_new_version or rt_host.runs_other_version or rt_host.needs_reload or rt_config is changed
         or rt_files.names | reject('match', rt_followed_files) | list | length > 0 }}
    restart: >-
      {{ rt_host.needs_restart or rt_service_settings is changed or rt_settings | roundtable_differs(rt_host.node_setup)
         or outdated and rt_can_reload.stdout != 'yes' }}
  block:
    - name: Find out whether the running and the installed version can both reload
      ansible.builtin.shell: test -S {{ rt_home }}/run.sock && systemctl show --value --property CanReload {{ rt_unit }}
      register: rt_can_reload
      check_mode: false
      changed_when: false
      failed_when: false
      when: outdated

    - name: Wait for a rollout that the new files have caused
      roundtable_wait:
        condition: idle
        home: "{{ rt_home }}"
        unit: "{{ rt_unit }}"
        member: "{{ roundtable_id }}"
        timeout: "{{ roundtable_sync_timeout }}"
        settle: 5
      when: not ansible_check_mode and (rt_files is changed or rt_config is changed)

    # A holder hands production over first. A reload leaves nodeos running.
    - name: Reload or restart the manager if its program or settings have changed
      ansible.builtin.systemd:
        name: "{{ rt_unit }}"
        state: "{{ 'restarted' if restart else 'reloaded' if outdated else 'started' }}"
        enabled: true
        daemon_reload: "{{ restart }}"

    - name: Wait until the member is in sync
      roundtable_wait:
        condition: "{{ rt_ready }}"
        home: "{{ rt_home }}"
        unit: "{{ rt_unit }}"
        member: "{{ roundtable_id }}"
        timeout: "{{ roundtable_sync_timeout }}"
        chain_api: "{{ roundtable_chain_api }}"
      when: not ansible_check_mode and (restart or outdated or rt_files is changed)

- name: Remove the files that the member does not need
  ansible.builtin.include_tasks: withdraw.yml
  loop: "{{ rt_host.unneeded_files }}"

- name: Check that the cluster is healthy
  roundtable_wait:
    condition: cluster
    home: "{{ rt_home }}"
    unit: "{{ rt_unit }}"
    member: "{{ roundtable_id }}"
    timeout: "{{ roundtable_health_timeout }}"
  when: not ansible_check_mode and inventory_hostname == ansible_play_hosts_all | select('in', rt_names) | last

- name: Say how a new cluster begins to produce
  ansible.builtin.debug:
    msg: >-
      The cluster {{ roundtable_cluster }} signs nothing yet. Stop any other node that signs for you, then run on
      {{ inventory_hostname }}: roundtable takeover --home {{ rt_home }}
  when:
    - inventory_hostname == ansible_play_hosts_all | select('in', rt_names) | last
    - rt_host.cluster is mapping and rt_host.cluster.yielded and not rt_host.cluster.has_produced
