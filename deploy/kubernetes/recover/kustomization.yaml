# Keeps all members stopped, and runs `roundtable recover` on the survivor's volume. Use it only as "Lost quorum" in
# docs/containers.md says.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - pod.yaml
patches:
  - target: {kind: StatefulSet}
    patch: '[{"op": "replace", "path": "/spec/replicas", "value": 0}]'
# The pod gets the config.toml of the member whose volume it has.
replacements:
  - source:
      kind: Pod
      fieldPath: spec.volumes.[name=home].persistentVolumeClaim.claimName
      options: {delimiter: "-", index: 2}
    targets:
      - select: {kind: Pod}
        fieldPaths: ["spec.containers.0.env.[name=SURVIVOR].value"]
