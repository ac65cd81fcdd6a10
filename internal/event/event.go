// Package event defines the log entries that programs depend on: event hooks, the journal's MESSAGE_ID,
// and `vipd explain`. Writers log through these values and readers compare with them, so neither side can
// be reworded alone.
package event

import (
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// Type identifies an event by its log message. The text of a type must never change: it is also how
// peers of other versions and saved events name the type.
type Type string

// The types that belong to a [Kind].
const (
	LeaseGained          Type = "lease gained"
	LeaseRegained        Type = "lease regained: addresses and service go on"
	LeaseLost            Type = "lease lost"
	LeaseInGrace         Type = "lease lost: addresses and service wait behind the closed gate"
	LeaseReleased        Type = "lease given up"
	HolderChanged        Type = "holder changed"
	StateChanged         Type = "state changed"
	HookFailed           Type = "hook failed"
	PrepareHookFailed    Type = "prepare hook failed"
	CannotHold           Type = "this host can't hold the addresses"
	AddressConflict      Type = "ANOTHER HOST ANSWERS FOR THE ADDRESSES, and clients may reach either"
	Fencing              Type = "fencing a holder before"
	MemberJoined         Type = "member joined"
	MemberRemoved        Type = "member removed"
	SelfRemoved          Type = "this host was removed from the cluster"
	MemberSilent         Type = "member is silent"
	MemberStopped        Type = "member was stopped"
	MemberBack           Type = "member is back"
	WitnessNeeded        Type = "this host needs the vote of the witness"
	WitnessNotNeeded     Type = "the other hosts answer: this host needs the vote of the witness no more"
	StoreUnusable        Type = "this host can't use the store of the witness"
	StoreUsable          Type = "this host can use the store of the witness again"
	WitnessLost          Type = "the witness is lost"
	WitnessAwaited       Type = "this host waits for the vote of the witness"
	DiskHangs            Type = "a write to the data directory hangs; this host does not hold the addresses until it has come back"
	OperatorCommand      Type = "an operator gives an order"
	Started              Type = "vipd is running"
	UnitFailed           Type = "unit did not start or stop"
	UnitOnStandby        Type = "unit runs on a standby"
	ConfigurationChanged Type = "the configuration has changed"
)

// The types that only `vipd explain` reads.
const (
	CheckChanged        Type = "check changed"
	SwitchoverStarted   Type = "handing over"
	Draining            Type = "draining"
	HookStarted         Type = "hook begins"
	HookFinished        Type = "hook finished"
	UnitStarted         Type = "unit started"
	UnitStopped         Type = "unit stopped"
	UnitsStarted        Type = "all units run"
	UnitsStopped        Type = "all units are stopped"
	UnitRestarting      Type = "unit restarts"
	Voted               Type = "this host has voted"
	LateAcknowledgement Type = "an acknowledgement came late"
	LateRenewal         Type = "the lease was renewed at the last moment"
	Stalled             Type = "this host did nothing for some time"

	// ElectionStarted is logged by hashicorp/raft, through package raftlog.
	ElectionStarted Type = "raft: heartbeat timeout reached, starting election"
)

// Log logs the event at the given level.
func (t Type) Log(log *zap.Logger, level zapcore.Level, fields ...zap.Field) {
	log.Log(level, string(t), fields...)
}

// Debug logs the event at debug level.
func (t Type) Debug(log *zap.Logger, fields ...zap.Field) { t.Log(log, zap.DebugLevel, fields...) }

// Info logs the event at info level.
func (t Type) Info(log *zap.Logger, fields ...zap.Field) { t.Log(log, zap.InfoLevel, fields...) }

// Warn logs the event at warn level.
func (t Type) Warn(log *zap.Logger, fields ...zap.Field) { t.Log(log, zap.WarnLevel, fields...) }

// Error logs the event at error level.
func (t Type) Error(log *zap.Logger, fields ...zap.Field) { t.Log(log, zap.ErrorLevel, fields...) }
