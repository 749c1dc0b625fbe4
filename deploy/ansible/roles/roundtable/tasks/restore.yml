# The record gives the cluster's state and CA. The role then writes config.toml and the files from its variables.
- name: Found the cluster from its record
  vars:
    repository: "{{ roundtable_config.backup.repositories[roundtable_restore] }}"
    env_file: "{{ repository.env_file | default('') }}"
  block:
    - name: Write the repository's credentials
      roundtable_files:
        home: "{{ rt_home }}"
        user: "{{ rt_user }}"
        files: "{{ rt_file_texts | roundtable_pick(rt_file_names) }}"
      no_log: true

    # The CA key is a secret. A later task shows the errors that no_log hides.
    - name: Create the home from the record
      ansible.builtin.command:
        cmd: >-
          {{ rt_init }} --id {{ roundtable_id }} --restore {{ repository.url | quote }} --ca-key -
          {{ '--env-file ' ~ env_file | quote if env_file else '' }}
          {{ '--record ' ~ roundtable_record | quote if roundtable_record else '' }}
        stdin: "{{ lookup('file', roundtable_secrets_dir ~ '/ca.key') }}"
        chdir: "{{ rt_home }}"
      register: rt_restore
      failed_when: false
      no_log: true

    - name: Stop if the record could not be used
      ansible.builtin.fail:
        msg: "{{ rt_restore.stderr or rt_restore.stdout or rt_restore.msg }}"
      when: rt_restore.rc != 0
