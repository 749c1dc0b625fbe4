# Each step depends only on the hosts' current state, so an interrupted run can be repeated.
- name: Install the programs
  when: not rt_host.running
  block:
    - name: Install Roundtable
      ansible.builtin.script: install-package.sh {{ rt_package }}
      when: rt_new_version

    - name: Upload nodeos
      ansible.builtin.copy:
        src: "{{ roundtable_nodeos_package | realpath }}"
        dest: "{{ rt_nodeos_package }}"
        mode: "0644"
      when: rt_has_node and not rt_host.has_nodeos

    - name: Install nodeos
      ansible.builtin.script: install-package.sh {{ rt_nodeos_package }}
      when: rt_has_node and not rt_host.has_nodeos

    - name: Create the instance's user
      ansible.builtin.command: "{{ rt_locked }} roundtable instance add {{ roundtable_instance }}"
      when: roundtable_instance != ''

    # The home may be a disk that was mounted after the package had created the folder.
    - name: Give the home to the service's user
      ansible.builtin.file:
        path: "{{ rt_home }}"
        state: directory
        owner: "{{ rt_user }}"
        group: "{{ rt_user }}"
        mode: "0700"

- name: Fetch the chain snapshot
  when: rt_needs_snapshot and not rt_host.has_snapshot
  block:
    - name: Upload the chain snapshot
      ansible.builtin.copy:
        src: "{{ roundtable_snapshot | realpath }}"
        dest: "{{ rt_home }}/snapshot.bin"
        owner: "{{ rt_user }}"
        group: "{{ rt_user }}"
        mode: "0600"
      when: roundtable_snapshot is not match('https://')

    - name: Download the chain snapshot
      ansible.builtin.get_url:
        url: "{{ roundtable_snapshot }}"
        checksum: "{{ 'sha256:' ~ roundtable_snapshot_sha256 if roundtable_snapshot_sha256 else omit }}"
        dest: "{{ rt_home }}/snapshot.bin"
        owner: "{{ rt_user }}"
        group: "{{ rt_user }}"
        mode: "0600"
      when: roundtable_snapshot is match('https://')

# The CA key of an interrupted init marks the host that was chosen before.
- name: Create the cluster
  ansible.builtin.include_tasks: create.yml
  vars:
    founder: "{{ (rt_hosts | selectattr('has_ca_key') | list + rt_signers) | first }}"
  when: not rt_homes and founder.name == inventory_hostname

- name: Save the tokens and the CA
  ansible.builtin.include_tasks: secrets.yml
  when: rt_host.has_home and rt_host.has_first_tokens

- name: Start the members that have a home
  ansible.builtin.include_tasks: start.yml
  vars:
    rt_only_home: "{{ rt_homes | length == 1 }}"
  when: rt_host.has_home and not rt_host.running

- name: Add the other members
  ansible.builtin.include_tasks: join.yml
  when: rt_hosts | rejectattr('has_log') | list | length > 0

- name: Wait until the member is in sync
  roundtable_wait:
    condition: "{{ rt_ready }}"
    home: "{{ rt_home }}"
    unit: "{{ rt_unit }}"
    member: "{{ roundtable_id }}"
    timeout: "{{ roundtable_sync_timeout }}"
    chain_api: "{{ roundtable_chain_api }}"
  when: rt_started | default(false)

- name: Look at the hosts again
  ansible.builtin.import_tasks: survey.yml
