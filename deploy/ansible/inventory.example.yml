# Copy this file to inventory.yml. roles/roundtable/defaults/main.yml describes all variables.
roundtable:
  hosts:
    bp1.example.org:
      roundtable_id: m1
    bp2.example.org:
      roundtable_id: m2
    bp3.example.org:
      roundtable_id: m3
  vars:
    ansible_user: root # or a user with sudo

    roundtable_cluster: mybp
    roundtable_producers: [mybp]
    roundtable_keys: ["{{ vault_producer_key }}"]

    roundtable_package: "{{ inventory_dir }}/roundtable.deb"
    roundtable_nodeos_package: "{{ inventory_dir }}/nodeos.deb"
    roundtable_snapshot: "{{ inventory_dir }}/snapshot.bin"

    roundtable_nodeos_ini: |
      chain-state-db-size-mb = 65536
      p2p-peer-address = peer1.example.net:9876
      p2p-peer-address = peer2.example.net:9876

    # Any API of the chain, to check the key before the nodes have caught up.
    # roundtable_chain_api: https://api.example.net

    # Additional settings of config.toml, and the files that they name:
    # roundtable_config:
    #   backup:
    #     repositories:
    #       default:
    #         url: s3://bucket/mybp?region=eu-central-1
    #         env_file: s3.env
    # roundtable_files:
    #   s3.env: "{{ vault_s3_env }}"
