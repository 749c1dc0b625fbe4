# A drain evicts one member at a time, so two of three remain as a majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: roundtable
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: roundtable
  # An unready member may still vote, so it can be evicted only while the others are ready.
  unhealthyPodEvictionPolicy: IfHealthyBudget
