// Package kubernetes tests deploy/kubernetes with Kubernetes' own types and checks: it decodes kustomize's output strictly, checks it against
// Pod Security's strictest profile, and compares its probes, ports, names and files with the program's. It is a separate module, so that the
// program does not depend on Kubernetes' modules.
//
// Read cluster_test.go first: it creates the homes and builds the objects like an operator. pods_test.go runs the pods in Docker.
package kubernetes
