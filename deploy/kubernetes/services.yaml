# The members' names: roundtable-0.roundtable.NAMESPACE.svc.cluster.local and so on. They stay when a pod moves and gets another
# address. A member must be found before it is ready: it becomes ready by being found.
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
# For operators and for Prometheus: the API of any member, which forwards what must go to another one. It includes
# unready pods, because in an outage there may be no others.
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
