# This runs before the first start, so no cluster exists without its ca.pem in roundtable_secrets_dir.
- name: Create a private folder on this machine
  ansible.builtin.file:
    path: "{{ roundtable_secrets_dir }}"
    state: directory
    mode: "0700"
  delegate_to: localhost
  become: false

- name: Fetch the tokens and the CA
  ansible.builtin.fetch:
    src: "{{ rt_home }}/{{ item }}"
    dest: "{{ roundtable_secrets_dir }}/"
    flat: true
  loop: [tls/ca.pem, tls/ca.key, first-tokens/admin.token, first-tokens/operate.token, first-tokens/read.token]
  no_log: true

- name: Make the files private
  ansible.builtin.file:
    path: "{{ roundtable_secrets_dir }}"
    mode: go=
    recurse: true
  delegate_to: localhost
  become: false

# After the rename, a rerun no longer expects the tokens, even if their deletion was interrupted.
- name: Delete the tokens on the host
  ansible.builtin.shell:
    cmd: mv first-tokens saved-tokens && rm -r saved-tokens
    chdir: "{{ rt_home }}"
