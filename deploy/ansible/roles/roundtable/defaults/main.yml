# Paths of packages, snapshots and roundtable_secrets_dir are on the machine that runs Ansible.

# The cluster's name and the accounts that it signs for. Both are required, and are stored when the cluster is created.
# The hosts with the same name form one cluster.
roundtable_cluster: ""
roundtable_producers: []

# A cluster of relays and API nodes has no roundtable_producers, and gets no keys.
roundtable_no_producer: false

# The producer's private block-signing keys. Required, unless roundtable_config sets signer.kind to keosd.
roundtable_keys: []

# The Debian package from `make release`. Required. A package of another version upgrades or downgrades the cluster.
roundtable_package: ""

# The member's permanent id, and the name or address at which the other members reach it.
roundtable_id: "{{ inventory_hostname_short }}"
roundtable_address: "{{ inventory_hostname }}"

# For several clusters on one machine: the member runs as roundtable@NAME, with its own user and home.
# Without a name, it runs as roundtable.service.
roundtable_instance: ""

# Added to the ports 9060, 9070, 9080, 8888, 9876 and 10015. An address in roundtable_config is used as it is.
roundtable_port_offset: 0

# A witness votes, but has no nodeos. A reader has a nodeos that never signs, and serves its blocks.
# Neither gets the producer's keys, or settings and files that it has no use for.
roundtable_witness: false
roundtable_reader: false

# The URL of any API of the chain. With it, a wrong key is found before the node has caught up.
roundtable_chain_api: ""

# A Debian package with nodeos, for hosts that have none. To change versions later, use `roundtable upgrade`.
roundtable_nodeos_package: ""

# Your lines of nodeos' config.ini.
roundtable_nodeos_ini: ""

# On a chain with instant finality, this host's own BLS key pair: PUB_BLS_...=KEY:PVT_BLS_...
# A new home needs a new key, because the record of a key's votes is lost with the old home.
# To replace a registered key, add the line "# retire PUB_BLS_..." with the old one to roundtable_nodeos_ini.
roundtable_finalizer_key: ""

# The chain snapshot that new members start from: a path or an https:// URL. Existing members keep their data.
# For another source, set bootstrap in roundtable_config.
roundtable_snapshot: ""
roundtable_snapshot_sha256: "" # checks the download from a URL

# Additional settings of config.toml, by section: {manager: {priority: 10}}. See docs/reference/config.md.
roundtable_config: {}

# Additional files in the home, as NAME: CONTENT or jobs.d/NAME: CONTENT. They are treated as secrets.
# A file that starts with #! is executable. A file that you drop from this list stays on the hosts.
roundtable_files: {}

# Names in roundtable_files that a witness or reader needs, although none of its settings, jobs or files names them.
roundtable_needed_files: []

# Folders outside the home that the service may write to. node.data_dir is included automatically.
# Each is created once. The service also starts if one is missing, unless that is node.data_dir.
roundtable_writable_paths: []

# Where the API tokens and the CA of a new cluster are saved, and the installed finalizer keys are listed.
# While this folder has a ca.pem, the role refuses to create another cluster.
roundtable_secrets_dir: "{{ inventory_dir }}/secrets/{{ roundtable_cluster }}"

# The ids of members that have lost their homes and may be replaced: -e roundtable_replace=m1,m2
roundtable_replace: ""

# After the loss of all hosts, the name of the repository in roundtable_config that has the cluster's record:
# -e roundtable_restore=default. roundtable_secrets_dir must have ca.key. roundtable_record names an older record.
roundtable_restore: ""
roundtable_record: ""

# Seconds to wait for the cluster to be healthy, and for a member that was started or changed to be in sync.
roundtable_health_timeout: 180
roundtable_sync_timeout: 3600
