- name: Read the variables
  block:
    # If Ansible cannot evaluate a variable, its error shows the value, in 2.19 even with no_log. In that version, the
    # error is a "marker" until something uses it.
    - name: Check the variables
      ansible.builtin.set_fact:
        rt_verdict: >-
          {% set text = lookup('template', 'variable-problems.j2', errors='ignore') -%}
          {{ [] if 'Marker' in text | type_debug or not text else text.splitlines() | select | list }}
      failed_when: rt_verdict | default([]) | length == 0
      no_log: true
  rescue:
    - name: Stop if a variable cannot be evaluated
      ansible.builtin.fail:
        msg: >-
          A roundtable_ variable cannot be evaluated. Check that the variables it refers to, such as
          vault_producer_key, are defined, and that the vault's password was given. Mark a text that only looks like
          a template with !unsafe.

- name: Stop if a variable is wrong
  ansible.builtin.fail:
    msg: "{{ rt_verdict[:-1] }}"
  when: rt_verdict | length > 1

# A host without a cluster in the inventory may belong to this one.
- name: Work out the member's cluster and files
  ansible.builtin.set_fact:
    rt_names: "{{ groups.roundtable | zip(clusters) | selectattr(1, 'eq', roundtable_cluster) | map('first') | list }}"
    rt_file_names: >-
      {{ (['keys'] if rt_has_keys else []) + (['nodeos.ini'] if rt_has_node else []) + roundtable_files |
         roundtable_needed_files(roundtable_config, rt_kind, roundtable_id, roundtable_nodeos_ini, roundtable_needed_files) }}
    rt_member:
      name: "{{ inventory_hostname }}"
      id: "{{ roundtable_id }}"
      cluster_name: "{{ roundtable_cluster }}"
      address: "{{ roundtable_address }}"
      kind: "{{ rt_kind }}"
      has_node: "{{ rt_has_node }}"
      home: "{{ rt_home }}"
      ports: "{{ ports }}"
      gossip: "{{ host }}:{{ ports['manager.gossip'] | default(9060) }}"
      p2p: "{{ host }}:{{ ports['node.p2p'] | default(9876) }}"
      writable_paths: "{{ roundtable_writable_paths }}"
      package: "{{ roundtable_package | realpath }}"
      nodeos: "{{ rt_nodeos }}"
      nodeos_package: "{{ roundtable_nodeos_package | realpath }}"
      secrets_dir: "{{ roundtable_secrets_dir | realpath }}"
      key_digests: "{{ roundtable_keys | map('trim') | map('hash', 'sha256') | list if rt_has_keys else [] }}"
      finalizer: "{{ (roundtable_finalizer_key | trim).partition('=KEY:')[0] if rt_signs else '' }}"
      finalizers: "{{ key_texts | regex_findall('(PUB_BLS_[A-Za-z0-9_=-]+?)=KEY:') if rt_signs else [] }}"
  vars:
    clusters: >-
      {{ groups.roundtable | map('extract', hostvars) | map(attribute='roundtable_cluster', default=roundtable_cluster) | list }}
    host: "{{ '[%s]' % roundtable_address if ':' in roundtable_address else roundtable_address }}"
    ports: "{{ rt_settings | roundtable_ports }}"
    key_texts: "{{ roundtable_finalizer_key }} {{ roundtable_files.get('finalizer-key.ini', '') }}"
  no_log: true

- name: Install Python, which Ansible needs
  ansible.builtin.raw: "{{ rt_locked }} sh -c 'test -x /usr/bin/python3 || { {{ refuse if ansible_check_mode else install }}; }'"
  vars:
    install: apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y python3 && echo python3 was installed
    refuse: echo This host has no python3. A real run installs it, but --check needs it.; false
  register: rt_python
  check_mode: false
  changed_when: "'python3 was installed' in rt_python.stdout"

- name: Look at the hosts
  ansible.builtin.import_tasks: survey.yml

# A host that was not seen may be a member of an existing cluster.
- name: Stop unless all hosts were seen
  ansible.builtin.fail:
    msg: >-
      The role needs all hosts of a cluster in one batch, so do not use serial, and --limit only for whole clusters.
      Not seen: {{ unseen | join(', ') }}. If a host is lost for good, drop it from the inventory.
  vars:
    unseen: "{{ rt_names | difference(ansible_play_batch) }}"
  when: unseen | length > 0

- name: Stop if a host is not as expected
  ansible.builtin.fail:
    msg: "{{ problems }}"
  vars:
    problems: "{{ (lookup('template', 'host-problems.j2') or '').splitlines() | select | list }}"
  when: problems | length > 0
