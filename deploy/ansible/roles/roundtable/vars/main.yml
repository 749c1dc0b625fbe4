# The role's own values. rt_host is what tasks/survey.yml found on a host, and tasks/check.yml sets further facts.
rt_user: roundtable{{ '-' ~ roundtable_instance if roundtable_instance else '' }}
rt_unit: roundtable{{ '@' ~ roundtable_instance if roundtable_instance else '' }}.service
rt_home: /var/lib/roundtable{{ '-instances/' ~ roundtable_instance if roundtable_instance else '' }}
rt_package: /var/cache/roundtable.deb
rt_nodeos_package: /var/cache/{{ rt_user }}-nodeos.deb
rt_drop_in: /etc/systemd/system/{{ rt_unit }}.d/ansible.conf
rt_header: "# Managed by Ansible. Changes to this file are overwritten."
rt_locked: flock /run/roundtable-ansible.lock

# The members of all clusters in this run, and those of this host's cluster.
rt_everyone: "{{ ansible_play_batch | map('extract', hostvars, 'rt_host') | list }}"
rt_hosts: "{{ rt_names | map('extract', hostvars, 'rt_host') | list }}"
rt_others: "{{ rt_hosts | rejectattr('name', 'eq', inventory_hostname) | list }}"
rt_homes: "{{ rt_hosts | selectattr('has_home') | list }}"
rt_signers: "{{ rt_hosts | selectattr('kind', 'eq', 'signer') | list }}"

rt_new_version: "{{ rt_host.installed_version != rt_validation.version }}"

rt_has_node: "{{ roundtable_witness | string | lower not in ['true', 'yes'] }}"
rt_kind: "{{ 'witness' if not rt_has_node else 'reader' if roundtable_reader | string | lower in ['true', 'yes'] else 'signer' }}"
rt_produces: "{{ roundtable_no_producer | string | lower not in ['true', 'yes'] }}"
rt_signs: "{{ rt_produces and rt_kind == 'signer' }}"
rt_has_keys: "{{ rt_signs and roundtable_config.signer.kind | default('file') == 'file' }}"
rt_settings: "{{ roundtable_config | roundtable_settings(rt_kind, roundtable_port_offset | int) }}"
rt_nodeos: "{{ roundtable_config.node.path | default('/usr/bin/nodeos') }}"
rt_data_dir: "{{ [rt_home, rt_settings.node.data_dir | default('node/data') | string] | path_join }}"
rt_data_outside: "{{ not rt_data_dir.startswith(rt_home ~ '/') }}"
rt_needs_snapshot: "{{ rt_has_node and roundtable_snapshot != '' and not rt_host.has_log and not rt_host.has_chain }}"

# A folder on this machine with an empty file for each finalizer key that a member has had, named by its public key.
rt_used_finalizers: "{{ roundtable_secrets_dir }}/finalizer-keys"
rt_lost_votes: >-
  This host's finalizer key was installed in a home that is gone, and the record of its votes is lost. With that key, a
  node could cast a conflicting vote. Create and register a new key, and put it into roundtable_finalizer_key.

# A reader's node stays down once it has reached its stop block.
rt_ready: "{{ 'leader' if rt_settings.reader.stop_block | default(0) else 'member' }}"

rt_init: >-
  runuser -u {{ rt_user }} -- roundtable init --home {{ rt_home }} --advertise {{ roundtable_address }}
  --api {{ rt_settings.manager.api }} --raft {{ rt_settings.manager.raft }} --gossip {{ rt_settings.manager.gossip }}
  {% if rt_has_node %}--nodeos {{ rt_nodeos | quote }} --p2p 0.0.0.0:{{ rt_host.ports['node.p2p'] }}
  --http 127.0.0.1:{{ rt_host.ports['node.http'] }}{% endif %}
  {{ '' if rt_kind == 'signer' else '--' ~ rt_kind }} {{ '' if rt_produces else '--no-producer' }}

# The manager watches these files itself. Changing any other file reloads it.
rt_followed_files: ^(keys|nodeos\.ini|jobs\.d/.*)$

# The content of all files, by name. A member gets those in rt_file_names.
rt_file_texts: >-
  {{ roundtable_files | combine({'keys': roundtable_keys | map('trim') | join(rt_newline) ~ rt_newline,
                                 'nodeos.ini': lookup('template', 'nodeos.ini.j2')}) }}
rt_newline: "\n"
