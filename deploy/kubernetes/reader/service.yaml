# For indexers: the gRPC endpoint of any ready reader. Cursors are valid on all of them.
apiVersion: v1
kind: Service
metadata:
  name: firehose
spec:
  selector:
    app.kubernetes.io/name: roundtable
    app.kubernetes.io/component: reader
  ports:
    - {name: grpc, port: 10015, targetPort: grpc, appProtocol: grpc}
---
# Any pod may connect: the reader asks for a token.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: firehose
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: roundtable
      app.kubernetes.io/component: reader
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: grpc}
