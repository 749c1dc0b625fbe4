# Installs the clusters on the hosts of the group "roundtable", or brings them up to date. See docs/ansible.md.
- name: Install and start the members that do not run
  hosts: roundtable
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles:
    - roundtable

# The first play fills this group: one cluster after another, and standbys before their holder.
- name: Update the members, one at a time
  hosts: roundtable_update_order
  serial: 1
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Update the member
      ansible.builtin.import_role:
        name: roundtable
        tasks_from: update
