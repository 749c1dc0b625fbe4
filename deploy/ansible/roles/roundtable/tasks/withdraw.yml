# Deletes the file that "item" names, which this member does not need, unless it may be the only copy.
- name: Read the checksum of a file that the member does not need
  ansible.builtin.stat:
    path: "{{ rt_home }}/{{ item }}"
    checksum_algorithm: sha256
  register: rt_unneeded
  no_log: true

- name: Delete it if the inventory has the same content
  ansible.builtin.file:
    path: "{{ rt_home }}/{{ item }}"
    state: absent
  when: rt_unneeded.stat.checksum | default('') == rt_file_texts[item] | string | hash('sha256')
  register: rt_withdrawal

- name: Report the file
  ansible.builtin.debug:
    msg: >-
      This member does not need {{ rt_home }}/{{ item }}.
      {{ 'It differs from the inventory, so delete it yourself.' if rt_withdrawal is skipped else 'The role deletes it.' }}
      If you do not trust this host, replace the secret in it.
