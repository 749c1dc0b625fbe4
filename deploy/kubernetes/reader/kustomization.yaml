# Adds a reader to the three managers: put "components: [reader]" in the parent kustomization.yaml. The same roundtable
# init creates its home. Give that command two more arguments, and move the home into this folder:
#
#	roundtable init ... --members ...,reader-0=reader-0.roundtable.roundtable.svc.cluster.local --readers reader-0
#	mv seed/reader-0 reader/seed
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - statefulset.yaml
  - service.yaml
configMapGenerator:
  - name: reader
    files: [seed/config.toml]
secretGenerator:
  - name: reader-0
    options: {disableNameSuffixHash: true}
    files: [seed/tls/ca.pem, seed/tls/cert.pem, seed/tls/key.pem, seed/tls/gossip.key, seed/genesis.json]
