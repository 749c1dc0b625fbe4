# A testnet and a main net on the same three machines. Copy this file to inventory.yml.
# Each member is a separate Ansible host, and ansible_host names its machine.
roundtable:
  vars:
    ansible_user: root # or a user with sudo
    roundtable_address: "{{ ansible_host }}"
    roundtable_package: "{{ inventory_dir }}/roundtable.deb"
    roundtable_nodeos_package: "{{ inventory_dir }}/nodeos.deb"

  # The clusters are updated in this order.
  children:
    testnet:
      hosts:
        testnet1: {ansible_host: bp1.example.org, roundtable_id: m1}
        testnet2: {ansible_host: bp2.example.org, roundtable_id: m2}
        testnet3: {ansible_host: bp3.example.org, roundtable_id: m3}
      vars:
        roundtable_cluster: testnet
        roundtable_instance: testnet
        roundtable_port_offset: 1
        roundtable_producers: [mybp]
        roundtable_keys: ["{{ vault_testnet_key }}"]
        roundtable_snapshot: "{{ inventory_dir }}/testnet.bin"
        # roundtable_chain_api: https://api.testnet.example.net
        roundtable_nodeos_ini: |
          chain-state-db-size-mb = 16384
          p2p-peer-address = peer1.testnet.example.net:9876

    # Without roundtable_instance, it runs as roundtable.service, and commands without --instance mean this cluster.
    mainnet:
      hosts:
        mainnet1: {ansible_host: bp1.example.org, roundtable_id: m1}
        mainnet2: {ansible_host: bp2.example.org, roundtable_id: m2}
        mainnet3: {ansible_host: bp3.example.org, roundtable_id: m3}
      vars:
        roundtable_cluster: mainnet
        roundtable_producers: [mybp]
        roundtable_keys: ["{{ vault_mainnet_key }}"]
        roundtable_snapshot: "{{ inventory_dir }}/mainnet.bin"
        # roundtable_chain_api: https://api.example.net
        roundtable_nodeos_ini: |
          chain-state-db-size-mb = 65536
          p2p-peer-address = peer1.example.net:9876
          p2p-peer-address = peer2.example.net:9876
