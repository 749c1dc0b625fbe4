apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: roundtable
spec:
  serviceName: roundtable
  replicas: 3 # an extra member needs its own home in kustomization.yaml and below
  # Start all pods at once, since no member becomes ready alone. Updates still go one by one, waiting for each pod to be
  # ready; the holder hands production over when its pod is terminated.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  # Longer than the readiness probe takes to fail: a node that cannot sync may pass it just after its start.
  minReadySeconds: 30
  selector:
    matchLabels:
      app.kubernetes.io/name: roundtable
  # A scaled-down or deleted set keeps its volumes: a member's raft log must never be used by two members.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: roundtable
    spec:
      serviceAccountName: roundtable
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A handoff, then nodeos writes its state to the disk: node.stop_limit (1h) and a margin.
      terminationGracePeriodSeconds: 3900
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        # Otherwise every start would make the keys in the volume group-readable, and the manager refuses such keys.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          # Never two members on one machine; in different zones if possible.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: roundtable
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: roundtable
      initContainers:
        - name: home
          image: roundtable
          imagePullPolicy: IfNotPresent
          args: [init, --home, /var/lib/roundtable, --from, /seed]
          env: &self
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          securityContext: &closed
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 128Mi}
          volumeMounts:
            - {name: home, mountPath: /var/lib/roundtable}
            - {name: seeds, mountPath: /seed, subPathExpr: $(POD_NAME), readOnly: true}
      containers:
        - name: manager
          image: roundtable
          imagePullPolicy: IfNotPresent
          args: [run, --home, /var/lib/roundtable]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: ROUNDTABLE_MANAGER_LOG_FORMAT, value: json}
          securityContext: *closed
          ports:
            - {name: api, containerPort: 9080}
            - {name: raft, containerPort: 9070}
            - {name: gossip, containerPort: 9060}
            - {name: gossip-udp, containerPort: 9060, protocol: UDP}
            - {name: p2p, containerPort: 9876}
          # A node that replays its blocks is slow to start. The manager itself answers at once.
          startupProbe:
            httpGet: {path: /health/live, port: api, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 60
          # /health/ready and /health/synced in one: an update stops at the first pod that loses the leader or the chain.
          # A node is compared with the other members' nodes, so it also passes on a halted chain.
          readinessProbe:
            httpGet: {path: /healthz, port: api, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          # Kill only a manager that has been unresponsive for a while: its node goes down with it, and a restart fixes
          # neither a missing leader nor a failing node.
          livenessProbe:
            httpGet: {path: /health/live, port: api, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A real nodeos needs memory for its state, and whole CPUs without a limit, because a throttled node misses
          # slots.
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {memory: 4Gi}
          volumeMounts:
            - {name: home, mountPath: /var/lib/roundtable}
            - {name: config, mountPath: /var/lib/roundtable/config.toml, subPathExpr: $(POD_NAME).toml, readOnly: true}
            - {name: secrets, mountPath: /secrets, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # Files that config.toml names, such as a webhook's URL or a backup key.
        - name: secrets
          secret: {secretName: roundtable-secrets, optional: true, defaultMode: 0440}
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
        - name: config
          configMap: {name: roundtable, defaultMode: 0444}
        # A folder for each member; a pod sees only its own.
        - name: seeds
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: roundtable-0
                  items:
                    - {key: ca.pem, path: roundtable-0/tls/ca.pem}
                    - {key: ca.key, path: roundtable-0/tls/ca.key}
                    - {key: cert.pem, path: roundtable-0/tls/cert.pem}
                    - {key: key.pem, path: roundtable-0/tls/key.pem}
                    - {key: gossip.key, path: roundtable-0/tls/gossip.key}
                    - {key: keys, path: roundtable-0/keys}
                    - {key: tokens.json, path: roundtable-0/tokens.json}
                    - {key: found, path: roundtable-0/found} # allows creating the cluster, once
                    - {key: genesis.json, path: roundtable-0/genesis.json}
              - secret:
                  name: roundtable-1
                  items:
                    - {key: ca.pem, path: roundtable-1/tls/ca.pem}
                    - {key: cert.pem, path: roundtable-1/tls/cert.pem}
                    - {key: key.pem, path: roundtable-1/tls/key.pem}
                    - {key: gossip.key, path: roundtable-1/tls/gossip.key}
                    - {key: keys, path: roundtable-1/keys}
                    - {key: genesis.json, path: roundtable-1/genesis.json}
              - secret:
                  name: roundtable-2
                  items:
                    - {key: ca.pem, path: roundtable-2/tls/ca.pem}
                    - {key: cert.pem, path: roundtable-2/tls/cert.pem}
                    - {key: key.pem, path: roundtable-2/tls/key.pem}
                    - {key: gossip.key, path: roundtable-2/tls/gossip.key}
                    - {key: keys, path: roundtable-2/keys}
                    - {key: genesis.json, path: roundtable-2/genesis.json}
  volumeClaimTemplates:
    - metadata:
        name: home
      spec:
        accessModes: [ReadWriteOncePod]
        resources:
          requests:
            storage: 20Gi # a real chain's blocks and state need more
