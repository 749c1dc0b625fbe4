- name: Delete the tokens of an interrupted init
  ansible.builtin.file:
    path: "{{ rt_home }}/first-tokens"
    state: absent
  when: rt_host.has_first_tokens

- name: Create the first member's home
  ansible.builtin.command:
    cmd: >-
      {{ rt_init }} --id {{ roundtable_id }} --cluster {{ roundtable_cluster }}
      --producers={{ roundtable_producers | join(',') }} --token-dir {{ rt_home }}/first-tokens
    chdir: "{{ rt_home }}"
  when: not roundtable_restore

- name: Restore the first member's home
  ansible.builtin.include_tasks: restore.yml
  when: roundtable_restore | length > 0

- name: Look at the new home
  ansible.builtin.import_tasks: survey.yml
