// Package kube watches one key of one ConfigMap through the Kubernetes API, using a pod's service account.
//
// It supports no other resource, writes nothing, and does not parse the value. It is a leaf package. Read follow.go
// first, then pod.go.
package kube
