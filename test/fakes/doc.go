// Package fakes gives tests and benchmarks the systems around a cluster: a disk whose power can be cut (disk.go), a
// firewall (firewall.go), a slow line (wan_line.go), keosd (keosd.go), Kubernetes' API (kubeapi.go), and object
// stores (store_servers.go). Each stands alone. The stand-in for nodeos is drill/standin.
package fakes
