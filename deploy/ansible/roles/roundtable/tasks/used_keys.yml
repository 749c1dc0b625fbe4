# The cluster forgets a member's finalizer keys when the member is removed, or when all homes are lost. This list
# outlasts both, so that check.yml can keep a key that may have voted out of a new home.
- name: Create the list's folder on this machine
  ansible.builtin.file:
    path: "{{ rt_used_finalizers }}"
    state: directory
    mode: "0700"
  delegate_to: localhost
  become: false
  throttle: 1

- name: Add the public keys to the list
  ansible.builtin.copy:
    content: ""
    dest: "{{ rt_used_finalizers }}/{{ item }}"
    mode: "0600"
  loop: "{{ rt_host.finalizers }}"
  delegate_to: localhost
  become: false
