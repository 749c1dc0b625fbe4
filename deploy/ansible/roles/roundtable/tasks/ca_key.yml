- name: Copy the CA key
  vars:
    source: "{{ rt_hosts | selectattr('has_ca_key') | first }}"
    targets: "{{ rt_signers | selectattr('has_home') | rejectattr('has_ca_key') | list }}"
  when: targets | map(attribute='name') | first | default('') == inventory_hostname
  no_log: true
  block:
    - name: Read the CA key
      ansible.builtin.slurp:
        src: "{{ rt_home }}/tls/ca.key"
      delegate_to: "{{ source.name }}"
      register: rt_ca_key

    - name: Write the CA key
      ansible.builtin.copy:
        content: "{{ rt_ca_key.content | b64decode }}"
        dest: "{{ rt_home }}/tls/ca.key"
        owner: "{{ rt_user }}"
        group: "{{ rt_user }}"
        mode: "0600"
      diff: false
