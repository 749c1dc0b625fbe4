# A backfill: one pod for each range of a plan. See docs/reader.md. Put two files beside this one:
#
#	ranges.jsonl   from: roundtable reader plan URL... > ranges.jsonl
#	store.env      the store's credentials, as NAME=value lines; do not commit it
#
# Then set completions and --out in job.yaml, and the peers in nodeos.ini.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: roundtable
resources:
  - job.yaml
images:
  - name: roundtable
    newTag: local # an image that has nodeos
configMapGenerator:
  - name: backfill
    files: [ranges.jsonl, nodeos.ini]
secretGenerator:
  - name: backfill
    envs: [store.env]
replacements:
  - source: {kind: Job, fieldPath: spec.completions}
    targets:
      - select: {kind: Job}
        fieldPaths: [spec.template.spec.containers.0.args.4]
        options: {delimiter: "=", index: 1}
