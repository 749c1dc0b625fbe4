- name: Look at the host
  ansible.builtin.script:
    cmd: >-
      survey.py --home {{ rt_home }} --data-dir {{ rt_data_dir | quote }} --nodeos {{ rt_nodeos | quote }}
      --package {{ rt_package }}
      --restart-for config.toml {{ rt_drop_in }} {{ rt_file_names | reject('match', rt_followed_files) | join(' ') }}
    executable: /usr/bin/python3
  register: rt_survey
  check_mode: false
  changed_when: false

- name: Share the result with the other hosts
  ansible.builtin.set_fact:
    rt_host: "{{ rt_survey.stdout_lines | last | from_json | combine(member) }}"
  vars:
    host: "{{ '[%s]' % roundtable_address if ':' in roundtable_address else roundtable_address }}"
    member:
      name: "{{ inventory_hostname }}"
      id: "{{ roundtable_id }}"
      cluster_name: "{{ roundtable_cluster }}"
      address: "{{ roundtable_address }}"
      has_node: "{{ rt_has_node }}"
      gossip: "{{ host }}:{{ roundtable_config.manager.gossip | default(':9060') | regex_replace('.*:', '') }}"
      p2p: "{{ host }}:{{ roundtable_config.node.p2p | default(':9876') | regex_replace('^(\\[.*\\]|[^:]*):(\\d+).*', '\\2') }}"
      finalizer: "{{ roundtable_finalizer_key | string | regex_replace('(?s)=KEY:.*', '') | trim }}"
