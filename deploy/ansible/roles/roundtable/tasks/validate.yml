- name: Validate the configuration with the package's program
  vars:
    borrowed: "{{ ansible_check_mode and rt_upload is changed }}"
    package: "{{ '/var/cache/' ~ rt_user ~ '.check.deb' if borrowed else rt_package }}"
  block:
    - name: Upload a temporary copy of the package
      ansible.builtin.copy:
        src: "{{ roundtable_package | realpath }}"
        dest: "{{ package }}"
        mode: "0644"
      check_mode: false
      changed_when: false
      diff: false
      when: borrowed

    - name: Check config.toml
      roundtable_validate:
        host: "{{ inventory_hostname }}"
        home: "{{ rt_home }}"
        config: "{{ lookup('template', 'config.toml.j2') }}"
        texts: "{{ rt_settings | roundtable_text_keys }}"
        pending: >-
          {{ implied | combine(rt_settings, recursive=true) | roundtable_keys_naming(rt_home, rt_file_names + created) }}
        package: "{{ package }}"
        discard_package: "{{ borrowed }}"
        needs_instances: "{{ roundtable_instance != '' or rt_host.neighbors | map(attribute='named') is any }}"
      vars:
        implied:
          signer: {key_file: keys}
          bootstrap: {snapshot: snapshot.bin}
          tls: {ca: tls/ca.pem, cert: tls/cert.pem, key: tls/key.pem, gossip_key: tls/gossip.key}
        created: >-
          {{ ([] if rt_host.has_home else implied.tls.values() | list) + ([] if rt_host.has_nodeos else [rt_nodeos])
             + (['snapshot.bin'] if rt_needs_snapshot else []) }}
      register: rt_validation
