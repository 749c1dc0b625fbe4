# The members' names: roundtable-0.roundtable.NAMESPACE.svc.cluster.local and so on. They survive a change of the pod's
# address. They must resolve early, because a member only becomes ready once the others reach it.
apiVersion: v1
kind: Service
metadata:
  name: roundtable
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: roundtable
  ports:
    - {name: raft, port: 9070, targetPort: raft}
    - {name: gossip, port: 9060, targetPort: gossip}
    - {name: gossip-udp, port: 9060, targetPort: gossip-udp, protocol: UDP}
    - {name: p2p, port: 9876, targetPort: p2p}
    - {name: api, port: 9080, targetPort: api}
---
# For operators and for Prometheus: the API of any member, which forwards requests as needed. It includes unready pods,
# because in an outage there may be no others.
apiVersion: v1
kind: Service
metadata:
  name: roundtable-api
spec:
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: roundtable
  ports:
    - {name: api, port: 9080, targetPort: api}
