# Three managers, each with its node. First create their homes in the folder seed. Do not commit it: it contains the
# keys. docs/containers.md has the command, and what to change for a real nodeos.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: roundtable
resources:
  - namespace.yaml
  - serviceaccount.yaml
  - services.yaml
  - statefulset.yaml
  - disruption.yaml
  - network.yaml
# components: [configmap] # nodeos' configuration from a ConfigMap: see that folder
labels:
  - pairs:
      app.kubernetes.io/name: roundtable
      app.kubernetes.io/part-of: roundtable
    includeSelectors: false
images:
  - name: roundtable
    newTag: local

# A change here restarts the members one at a time, because the generated map's name changes with its content.
configMapGenerator:
  - name: roundtable
    files:
      - roundtable-0.toml=seed/roundtable-0/config.toml
      - roundtable-1.toml=seed/roundtable-1/config.toml
      - roundtable-2.toml=seed/roundtable-2/config.toml

# Each member's initial files, copied into its volume once. After that the manager renews its certificate there, and
# changes here have no effect, so the names get no hash suffix.
secretGenerator:
  - name: roundtable-0
    options: {disableNameSuffixHash: true}
    files:
      - seed/roundtable-0/tls/ca.pem
      - seed/roundtable-0/tls/ca.key
      - seed/roundtable-0/tls/cert.pem
      - seed/roundtable-0/tls/key.pem
      - seed/roundtable-0/tls/gossip.key
      - seed/roundtable-0/keys
      - seed/roundtable-0/tokens.json
      - seed/roundtable-0/found
      - seed/roundtable-0/genesis.json
  - name: roundtable-1
    options: {disableNameSuffixHash: true}
    files:
      - seed/roundtable-1/tls/ca.pem
      - seed/roundtable-1/tls/cert.pem
      - seed/roundtable-1/tls/key.pem
      - seed/roundtable-1/tls/gossip.key
      - seed/roundtable-1/keys
      - seed/roundtable-1/genesis.json
  - name: roundtable-2
    options: {disableNameSuffixHash: true}
    files:
      - seed/roundtable-2/tls/ca.pem
      - seed/roundtable-2/tls/cert.pem
      - seed/roundtable-2/tls/key.pem
      - seed/roundtable-2/tls/gossip.key
      - seed/roundtable-2/keys
      - seed/roundtable-2/genesis.json
