# The pods do not call the Kubernetes API and get no token, unless the configmap component is enabled.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: roundtable
automountServiceAccountToken: false
