// Package config forwards to roundtable/config.
//
// Deprecated: use roundtable/config.
package config

import "roundtable/config"

// Deprecated: use the types of roundtable/config.
type (
	Backup     = config.Backup
	Bootstrap  = config.Bootstrap
	Class      = config.Class
	Cluster    = config.Cluster
	Config     = config.Config
	Duration   = config.Duration
	Lease      = config.Lease
	Manager    = config.Manager
	Node       = config.Node
	Problem    = config.Problem
	Raft       = config.Raft
	Repository = config.Repository
	Signer     = config.Signer
	Size       = config.Size
	TLS        = config.TLS
	Upgrade    = config.Upgrade
)

// Deprecated: use the constants of roundtable/config.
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
