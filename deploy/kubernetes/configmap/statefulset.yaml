# Only the manager's container gets the token.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: roundtable
spec:
  template:
    spec:
      containers:
        - name: manager
          env:
            - {name: ROUNDTABLE_NODE_CONFIG_MAP, value: nodeos}
          volumeMounts:
            - {name: account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      volumes:
        - name: account
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 3600}
              - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
              - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
