- name: Create the folders that the service needs
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    owner: roundtable
  loop: "{{ rt_writable_paths + ([rt_home ~ '/jobs.d'] if rt_file_names | select('match', 'jobs\\.d/') | list else []) }}"

- name: Create the folder for the service's settings
  ansible.builtin.file:
    path: "{{ rt_drop_in | dirname }}"
    state: directory
    mode: "0755"

- name: Write the service's settings
  ansible.builtin.template:
    src: drop-in.conf.j2
    dest: "{{ rt_drop_in }}"
    mode: "0644"
  register: rt_service_settings

- name: Write the keys, nodeos.ini and further files
  ansible.builtin.copy:
    content: "{{ text | string }}"
    dest: "{{ rt_home }}/{{ item }}"
    owner: roundtable
    group: roundtable
    mode: "{{ '0700' if text is match('#!') else '0600' }}"
  vars:
    text: >-
      {{ (roundtable_keys | map('trim') | join(newline) ~ newline if item == 'keys' else
          lookup('template', 'nodeos.ini.j2') if item == 'nodeos.ini' else
          roundtable_files[item]) | string }}
    newline: "\n"
  loop: "{{ rt_file_names }}"
  register: rt_files
  diff: false
  no_log: true

# The check runs on a copy in the home, because the file's paths are relative to its folder.
- name: Write config.toml
  ansible.builtin.template:
    src: config.toml.j2
    dest: "{{ rt_home }}/config.toml"
    owner: roundtable
    group: roundtable
    mode: "0600"
    validate: >-
      sh -ec 'cd {{ rt_home }}; trap "rm -f config.toml.new" EXIT; install -o roundtable -m 600 "$0" config.toml.new;
      {{ rt_as_user }} roundtable config check config.toml.new' %s
  register: rt_config
