apiVersion: batch/v1
kind: Job
metadata:
  name: backfill
spec:
  completionMode: Indexed
  completions: 2 # must equal the number of lines in ranges.jsonl, or the Job fails
  ttlSecondsAfterFinished: 3600 # a finished pod keeps its volume until it is deleted
  parallelism: 10
  backoffLimitPerIndex: 3 # a range that keeps failing does not stop the others
  podFailurePolicy:
    rules:
      - action: Ignore # an eviction is not the range's fault
        onPodConditions: [{type: DisruptionTarget, status: "True"}]
  template:
    metadata:
      labels:
        app.kubernetes.io/name: roundtable-backfill
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: range
          image: roundtable
          imagePullPolicy: IfNotPresent
          args:
            - reader
            - backfill
            - /plan/ranges.jsonl
            - --index=$(INDEX)
            - --ranges=0 # kustomization.yaml fills in the completions
            - --out=s3://firehose/eos?region=eu-central-1
            - --nodeos-config=/plan/nodeos.ini
            - --work-dir=/work
          env:
            - name: INDEX
              valueFrom:
                fieldRef: {fieldPath: "metadata.annotations['batch.kubernetes.io/job-completion-index']"}
          envFrom:
            - secretRef: {name: backfill}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: "2", memory: 36Gi} # the state, and 2 GiB for the conversion
            limits: {memory: 36Gi}
          volumeMounts:
            - {name: plan, mountPath: /plan, readOnly: true}
            - {name: work, mountPath: /work}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: plan
          configMap: {name: backfill}
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
        - name: work # the snapshot, packed and unpacked, and the state
          ephemeral:
            volumeClaimTemplate:
              spec:
                accessModes: [ReadWriteOnce]
                resources:
                  requests: {storage: 100Gi}
