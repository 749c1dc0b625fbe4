# Takes nodeos' configuration from the ConfigMap nodeos, which the managers watch through the API. To enable it, add
# "components: [configmap]" to the parent kustomization.yaml. The next kubectl apply -k rolls out a changed config.ini
# member by member, without replacing pods.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - role.yaml
configMapGenerator:
  - name: nodeos
    options: {disableNameSuffixHash: true}
    files:
      - config.ini
patches:
  - path: statefulset.yaml
