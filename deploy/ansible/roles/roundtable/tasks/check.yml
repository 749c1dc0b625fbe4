- name: Read the variables
  block:
    # Ansible's own error for a variable that it cannot evaluate shows the value.
    - name: Check the variables
      ansible.builtin.set_fact:
        rt_problems: "{{ lookup('template', 'variable-problems.j2').splitlines() | select | list }}"
      no_log: true
  rescue:
    - name: Stop if a variable cannot be evaluated
      ansible.builtin.fail:
        msg: >-
          A roundtable_ variable cannot be evaluated. Check that the variables it refers to, such as
          vault_producer_key, are defined, and that the vault's password was given.

- name: Stop if a variable is wrong
  ansible.builtin.fail:
    msg: "{{ rt_problems }}"
  when: rt_problems | length > 0

- name: Install Python, which Ansible needs
  ansible.builtin.raw: >-
    sh -c 'test -x /usr/bin/python3 ||
    { apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y python3 && echo python3 was installed; }'
  register: rt_python
  changed_when: "'python3 was installed' in rt_python.stdout"

- name: Look at the hosts
  ansible.builtin.import_tasks: survey.yml

# A host that was not seen may be a member of an existing cluster.
- name: Stop unless all hosts were seen
  ansible.builtin.fail:
    msg: >-
      The role needs all hosts of the group "roundtable" in one batch, so do not use --limit or serial.
      Not seen: {{ unseen | join(', ') }}. If a host is lost for good, drop it from the inventory.
  vars:
    unseen: "{{ groups.roundtable | difference(ansible_play_batch) }}"
  when: unseen | length > 0

- name: Stop if a host is not as expected
  ansible.builtin.fail:
    msg: "{{ problems }}"
  vars:
    problems: "{{ lookup('template', 'host-problems.j2').splitlines() | select | list }}"
  when: problems | length > 0
