apiVersion: v1
kind: Pod
metadata:
  name: recover
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch # otherwise the keys in the volume would become group-readable
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: recover
      image: roundtable
      imagePullPolicy: IfNotPresent
      args:
        - recover
        - --home=/var/lib/roundtable
        - --lost=roundtable-1,roundtable-2 # EDIT: all members but the survivor
        - --look
      env:
        - {name: SURVIVOR, value: set by kustomization.yaml}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      resources:
        requests: {cpu: 100m, memory: 128Mi}
        limits: {memory: 1Gi}
      volumeMounts:
        - {name: home, mountPath: /var/lib/roundtable}
        - {name: config, mountPath: /var/lib/roundtable/config.toml, subPathExpr: roundtable-$(SURVIVOR).toml, readOnly: true}
        - {name: secrets, mountPath: /secrets, readOnly: true}
        - {name: tmp, mountPath: /tmp}
  volumes:
    - name: home
      persistentVolumeClaim: {claimName: home-roundtable-0} # EDIT: the survivor's claim
    - name: config
      configMap: {name: roundtable, defaultMode: 0444}
    - name: secrets
      secret: {secretName: roundtable-secrets, optional: true, defaultMode: 0440}
    - name: tmp
      emptyDir: {sizeLimit: 64Mi}
