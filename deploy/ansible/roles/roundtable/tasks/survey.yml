- name: Look at the host
  roundtable_survey:
    home: "{{ rt_home }}"
    unit: "{{ rt_unit }}"
    drop_in: "{{ rt_drop_in }}"
    data_dir: "{{ rt_data_dir }}"
    nodeos: "{{ rt_nodeos }}"
    reload_for: "{{ ['config.toml'] + rt_file_names | reject('match', rt_followed_files) | list }}"
    unneeded: >-
      {{ (roundtable_files | list + ([] if rt_kind == 'signer' else ['keys', 'nodeos.ini'])) | difference(rt_file_names) }}
  register: rt_survey

- name: Share the result with the other hosts
  ansible.builtin.set_fact:
    rt_host: "{{ rt_survey.host | combine(rt_member) }}"
