# The role's own values. rt_host is what tasks/survey.yml found on a host.
rt_home: /var/lib/roundtable
rt_package: /var/cache/roundtable.deb
rt_nodeos_package: /var/cache/roundtable-nodeos.deb
rt_drop_in: /etc/systemd/system/roundtable.service.d/ansible.conf
rt_header: "# Managed by Ansible. Changes to this file are overwritten."
rt_as_user: runuser -u roundtable --
rt_wait: wait.py --home {{ rt_home }} --member {{ rt_host.id }}

rt_hosts: "{{ groups.roundtable | map('extract', hostvars, 'rt_host') | list }}"
rt_others: "{{ rt_hosts | rejectattr('name', 'eq', inventory_hostname) | list }}"
rt_homes: "{{ rt_hosts | selectattr('has_home') | list }}"

rt_new_version: >-
  {{ rt_host.installed_version != rt_host.uploaded_version or ansible_check_mode and rt_upload is changed }}

rt_has_node: "{{ not roundtable_witness | bool }}"
rt_has_keys: "{{ rt_has_node and roundtable_config.signer.kind | default('file') == 'file' }}"
rt_nodeos: "{{ roundtable_config.node.path | default('/usr/bin/nodeos') }}"
rt_data_dir: "{{ [rt_home, roundtable_config.node.data_dir | default('node/data')] | path_join }}"
rt_writable_paths: >-
  {{ roundtable_writable_paths + ([rt_data_dir] if rt_has_node and not rt_data_dir.startswith(rt_home ~ '/') else []) }}
rt_needs_snapshot: "{{ rt_has_node and roundtable_snapshot != '' and not rt_host.has_log and not rt_host.has_chain }}"

# The manager follows these files by itself. A change of any other file restarts it.
rt_followed_files: ^(keys|nodeos\.ini|jobs\.d/.*)$
rt_file_names: >-
  {{ (['keys'] if rt_has_keys else []) + (['nodeos.ini'] if rt_has_node else []) + roundtable_files | list }}
