# Members reach each other. The API is for pods with the label roundtable-client: "true", in any namespace with the same label.
# What leaves is not limited: the chain's peers are anywhere. Peers that are to dial in need a rule for p2p of their own.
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
