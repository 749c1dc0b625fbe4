- name: Create the folder for the node's data
  ansible.builtin.file:
    path: "{{ rt_data_dir }}"
    state: directory
    owner: "{{ rt_user }}"
  when: rt_data_outside

# Only once: a folder that is missing later is on a share that is not mounted, and must not reappear on the local disk.
- name: Create the additional folders that the service may write to
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    owner: "{{ rt_user }}"
  loop: "{{ roundtable_writable_paths | reject('in', rt_host.known_paths if rt_host.has_log else []) | list }}"
  ignore_errors: true

- name: Create the folder for the service's settings
  ansible.builtin.file:
    path: "{{ rt_drop_in | dirname }}"
    state: directory
    mode: "0755"
  when: rt_host.drop_in == ''

- name: Write the service's settings
  ansible.builtin.template:
    src: drop-in.conf.j2
    dest: "{{ rt_drop_in }}"
    mode: "0644"
  register: rt_service_settings
  when: rt_host.drop_in != lookup('template', 'drop-in.conf.j2')

- name: Reload systemd's configuration
  ansible.builtin.systemd:
    daemon_reload: true
  when: rt_service_settings is changed

- name: Write the keys, nodeos.ini and additional files
  roundtable_files:
    home: "{{ rt_home }}"
    user: "{{ rt_user }}"
    files: "{{ rt_file_texts | roundtable_pick(rt_file_names) }}"
  register: rt_files
  no_log: true

- name: Check config.toml with the files that it names
  roundtable_validate:
    host: "{{ inventory_hostname }}"
    home: "{{ rt_home }}"
    config: "{{ lookup('template', 'config.toml.j2') }}"
    texts: "{{ rt_settings | roundtable_text_keys }}"
    user: "{{ rt_user }}"
    package: "{{ rt_package }}"
  when:
    - not ansible_check_mode
    - rt_files is changed or rt_host.config_digest != lookup('template', 'config.toml.j2') | hash('sha256')

- name: Write config.toml
  ansible.builtin.template:
    src: config.toml.j2
    dest: "{{ rt_home }}/config.toml"
    owner: "{{ rt_user }}"
    group: "{{ rt_user }}"
    mode: "0600"
  register: rt_config
