// Package netutil has the network helpers that know nothing about a cluster. It compares addresses (address.go), keeps
// listeners open through passing failures (accept.go), puts a request to several servers (ask.go), and finds free ports
// (free_port.go). The files are independent of each other.
package netutil
