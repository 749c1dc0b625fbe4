# Members may reach each other. The API is for pods with the label roundtable-client: "true", in any namespace with the
# same label. Egress is unrestricted, since the chain's peers can be anywhere. Incoming p2p peers need their own rule.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: roundtable
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: roundtable
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: roundtable
      ports:
        - {port: raft}
        - {port: gossip}
        - {port: gossip-udp, protocol: UDP}
        - {port: p2p}
        - {port: api}
    - from:
        - podSelector:
            matchLabels:
              roundtable-client: "true"
        - podSelector:
            matchLabels:
              roundtable-client: "true"
          namespaceSelector:
            matchLabels:
              roundtable-client: "true"
      ports:
        - {port: api}
