package api

import (
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
)

// Types that moved to package wire.
//
// Deprecated: Use the type of the same name in package wire.
//
//nolint:revive // one comment covers the group
type (
	Alert              = wire.Alert
	Backup             = wire.Backup
	BackupSet          = wire.BackupSet
	BackupStanding     = wire.BackupStanding
	Block              = wire.Block
	Candidate          = wire.Candidate
	Certificate        = wire.Certificate
	CertificateRequest = wire.CertificateRequest
	ClusterConfig      = wire.ClusterConfig
	ConfigSet          = wire.ConfigSet
	Error              = wire.Error
	Event              = wire.Event
	FinalizerReset     = wire.FinalizerReset
	Gap                = wire.Gap
	Home               = wire.Home
	Invited            = wire.Invited
	IsRunning          = wire.IsRunning
	JoinRequest        = wire.JoinRequest
	Joined             = wire.Joined
	LeaderMoved        = wire.LeaderMoved
	Lease              = wire.Lease
	MaintenanceSet     = wire.MaintenanceSet
	Member             = wire.Member
	MemberSet          = wire.MemberSet
	NewToken           = wire.NewToken
	Operation          = wire.Operation
	Overview           = wire.Overview
	Part               = wire.Part
	PastLease          = wire.PastLease
	Plan               = wire.Plan
	PlanSet            = wire.PlanSet
	ProducerRound      = wire.ProducerRound
	RaftAll            = wire.RaftAll
	Removed            = wire.Removed
	Role               = wire.Role
	Round              = wire.Round
	Session            = wire.Session
	Started            = wire.Started
	Step               = wire.Step
	TableRow           = wire.TableRow
	TakenOver          = wire.TakenOver
	Token              = wire.Token
	Total              = wire.Total
	Turn               = wire.Turn
	Version            = wire.Version
	Window             = wire.Window
	Yielded            = wire.Yielded
	YieldedTo          = wire.YieldedTo
)

// Constants that moved to package wire.
//
// Deprecated: Use the constant of the same name in package wire.
const (
	Critical    = wire.Critical
	Warning     = wire.Warning
	Info        = wire.Info
	RoleHolder  = wire.RoleHolder
	RoleStandby = wire.RoleStandby
	RoleWitness = wire.RoleWitness
	None        = wire.None
	Read        = wire.Read
	Operate     = wire.Operate
	Admin       = wire.Admin
	Peer        = wire.Peer
	Host        = wire.Host
	UndoMember  = wire.UndoMember
	UndoAll     = wire.UndoAll
	CatchUp     = wire.CatchUp
	SkipLate    = wire.SkipLate
)

// Types that moved to package status.
//
// Deprecated: Use the type of the same name in package status.
//
//nolint:revive // one comment covers the group
type (
	LocalDB      = status.LocalDB
	ObservedNode = status.ObservedNode
)

// Stamp formats a time as in all API responses.
//
// Deprecated: Use wire.FormatTime.
func Stamp(t time.Time) string { return wire.FormatTime(t) }

// Turns returns the current window and our next one.
//
// Deprecated: Use status.Turns.
func Turns(schedule []string, ours func(string) bool, at time.Time) (now, next *wire.Turn) {
	return status.Turns(schedule, ours, at)
}
