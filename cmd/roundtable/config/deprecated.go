// Package config forwards to roundtable/config.
//
// Deprecated: use roundtable/config.
package config

import "roundtable/config"

// Backup is config.Backup.
type Backup = config.Backup

// Bootstrap is config.Bootstrap.
type Bootstrap = config.Bootstrap

// Class is config.Class.
type Class = config.Class

// Cluster is config.Cluster.
type Cluster = config.Cluster

// Config is config.Config.
type Config = config.Config

// Duration is config.Duration.
type Duration = config.Duration

// Lease is config.Lease.
type Lease = config.Lease

// Manager is config.Manager.
type Manager = config.Manager

// Node is config.Node.
type Node = config.Node

// Problem is config.Problem.
type Problem = config.Problem

// Raft is config.Raft.
type Raft = config.Raft

// Repository is config.Repository.
type Repository = config.Repository

// Signer is config.Signer.
type Signer = config.Signer

// Size is config.Size.
type Size = config.Size

// TLS is config.TLS.
type TLS = config.TLS

// Upgrade is config.Upgrade.
type Upgrade = config.Upgrade

// The constants of roundtable/config.
const (
	AtManager     = config.AtManager
	AtNode        = config.AtNode
	Live          = config.Live
	RestoreFirst  = config.RestoreFirst
	RestoreLast   = config.RestoreLast
	RestoreOff    = config.RestoreOff
	RolloutAuto   = config.RolloutAuto
	RolloutManual = config.RolloutManual
)

// Default is config.Default.
//
// Deprecated: use config.Default.
func Default() *Config { return config.Default() }

// Load is config.Load.
//
// Deprecated: use config.Load.
func Load(file string, environ []string, flags map[string]string) (*Config, error) {
	return config.Load(file, environ, flags)
}

// Parse is config.Parse.
//
// Deprecated: use config.Parse.
func Parse(file string, text []byte, environ []string, flags map[string]string) (*Config, error) {
	return config.Parse(file, text, environ, flags)
}

// Problems is config.Problems.
//
// Deprecated: use config.Problems.
func Problems(err error) []*Problem { return config.Problems(err) }

// ReadKey is config.ReadKey.
//
// Deprecated: use config.ReadKey.
func ReadKey(file string) (string, error) { return config.ReadKey(file) }

// Words is config.Words.
//
// Deprecated: use config.Words.
func Words(err error, most int) string { return config.Words(err, most) }
