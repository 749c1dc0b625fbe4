# The pod has the members' label, so their services, network policy, disruption budget and anti-affinity cover it.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: reader
spec:
  serviceName: roundtable
  replicas: 1
  selector:
    matchLabels: &labels
      app.kubernetes.io/name: roundtable
      app.kubernetes.io/component: reader
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: roundtable
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 3900 # nodeos writes its state to the disk: node.stop_limit (1h) and a margin
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch # otherwise each start would make the keys group-readable
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: home
          image: roundtable
          imagePullPolicy: IfNotPresent
          args: [init, --home, /var/lib/roundtable, --from, /seed]
          securityContext: &closed
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 128Mi}
          volumeMounts:
            - {name: home, mountPath: /var/lib/roundtable}
            - {name: seed, mountPath: /seed, subPath: home, readOnly: true}
      containers:
        - name: manager
          image: roundtable
          imagePullPolicy: IfNotPresent
          args: [run, --home, /var/lib/roundtable]
          env:
            - {name: ROUNDTABLE_MANAGER_LOG_FORMAT, value: json}
          securityContext: *closed
          ports:
            - {name: api, containerPort: 9080}
            - {name: raft, containerPort: 9070}
            - {name: gossip, containerPort: 9060}
            - {name: gossip-udp, containerPort: 9060, protocol: UDP}
            - {name: p2p, containerPort: 9876}
            - {name: grpc, containerPort: 10015}
          startupProbe:
            httpGet: {path: /health/live, port: api, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /health/ready, port: api, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 3
          livenessProbe:
            httpGet: {path: /health/live, port: api, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources: # add the state of a real nodeos; docs/reader.md has the reader's own needs
            requests: {cpu: "2", memory: 2Gi}
            limits: {memory: 6Gi}
          volumeMounts:
            - {name: home, mountPath: /var/lib/roundtable}
            - {name: config, mountPath: /var/lib/roundtable/config.toml, subPath: config.toml, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
        - name: config
          configMap: {name: reader, defaultMode: 0444}
        - name: seed
          secret:
            secretName: reader-0
            defaultMode: 0440
            items:
              - {key: ca.pem, path: home/tls/ca.pem}
              - {key: cert.pem, path: home/tls/cert.pem}
              - {key: key.pem, path: home/tls/key.pem}
              - {key: gossip.key, path: home/tls/gossip.key}
              - {key: genesis.json, path: home/genesis.json}
  volumeClaimTemplates:
    - metadata:
        name: home
      spec:
        accessModes: [ReadWriteOncePod]
        resources:
          requests:
            storage: 40Gi # a real chain's blocks and state need more
