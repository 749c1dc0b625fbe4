- name: Wait for a raft leader
  roundtable_wait:
    condition: leader
    home: "{{ rt_home }}"
    unit: "{{ rt_unit }}"
    member: "{{ roundtable_id }}"
    timeout: "{{ roundtable_health_timeout }}"
  when: rt_host.has_home

- name: Look at the running cluster
  ansible.builtin.import_tasks: survey.yml

- name: Invite and start the new members
  vars:
    inviter: "{{ rt_hosts | selectattr('cluster') | first }}"
    lost_home: "{{ not rt_host.has_home and roundtable_id in inviter.cluster.members }}"
    founded_alone: "{{ inviter.cluster.members == [roundtable_id] and not inviter.cluster.has_produced }}"
  block:
    - name: Stop if a member has lost its home
      ansible.builtin.fail:
        msg: >-
          {{ roundtable_id }} is a member of the cluster, but {{ rt_home }} has no home. If its disk is only not
          mounted, mount it. To replace the member, run again with -e roundtable_replace={{ roundtable_id }}.
      when: lost_home and roundtable_id not in roundtable_replace.split(',')

    # The list of used keys may be on another operator's machine. The cluster knows a member's keys until it is removed.
    - name: Stop if the finalizer key is that of a lost home
      ansible.builtin.fail:
        msg: "{{ rt_lost_votes }}"
      vars:
        homeless: "{{ rt_hosts | rejectattr('has_home') | map(attribute='id') | list }}"
        lost_keys: "{{ inviter.cluster.finalizer_keys | dictsort | selectattr(0, 'in', homeless) | map('last') | flatten }}"
      when: rt_host.finalizers | intersect(lost_keys) | length > 0

    - name: Remove the member that lost its home
      ansible.builtin.command: roundtable members remove {{ roundtable_id }} --yes --wait --home {{ inviter.home }}
      delegate_to: "{{ inviter.name }}"
      throttle: 1
      when: lost_home

    # The join string is a secret. A later task shows the errors that no_log hides.
    - name: Invite the member
      ansible.builtin.command: roundtable members add {{ roundtable_id }} --output json --home {{ inviter.home }}
      delegate_to: "{{ inviter.name }}"
      register: rt_invitation
      failed_when: false
      no_log: true
      when: not rt_host.has_home

    - name: Create the member's home
      ansible.builtin.command:
        cmd: "{{ rt_init }} --join -"
        stdin: "{{ (rt_invitation.stdout | from_json).join }}"
        chdir: "{{ rt_home }}"
      register: rt_join
      failed_when: false
      no_log: true
      when: not rt_host.has_home and rt_invitation.rc == 0

    - name: Stop if the member could not join
      ansible.builtin.fail:
        msg: "{{ result.stderr or result.stdout or result.msg }}"
      vars:
        result: "{{ rt_invitation if rt_invitation.rc != 0 else rt_join }}"
      when: not rt_host.has_home and result.rc != 0

    # The founder restarts with the others' addresses, and may produce from then on.
    - name: Start the new members
      ansible.builtin.include_tasks: start.yml
      when: rt_kind != 'reader' and (not rt_host.has_home or founded_alone)

    - name: Start the new readers, whose failure must not hold up the others
      ansible.builtin.include_tasks: start.yml
      when: rt_kind == 'reader' and not rt_host.has_home
