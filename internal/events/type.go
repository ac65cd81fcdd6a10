package events

import (
	"slices"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// This file defines the log entries that programs depend on: event hooks, the journal's MESSAGE_ID,
// and `vipd explain`. Writers log through these values and readers compare with them, so a message can be
// reworded freely.

// Type identifies an event independently of its message. A released type never changes: peers of other
// versions and saved events use it.
type Type string

// The types that belong to a [Kind].
const (
	LeaseGained          Type = "lease_gained"
	LeaseRegained        Type = "lease_regained"
	LeaseLost            Type = "lease_lost"
	LeaseInGrace         Type = "lease_in_grace"
	LeaseReleased        Type = "lease_released"
	HolderChanged        Type = "holder_changed"
	StateChanged         Type = "state_changed"
	HookFailed           Type = "hook_failed"
	PrepareHookFailed    Type = "prepare_hook_failed"
	CannotHold           Type = "cannot_hold"
	AddressConflict      Type = "address_conflict"
	Fencing              Type = "fencing"
	MemberJoined         Type = "member_joined"
	MemberRemoved        Type = "member_removed"
	SelfRemoved          Type = "self_removed"
	MemberSilent         Type = "member_silent"
	MemberStopped        Type = "member_stopped"
	MemberBack           Type = "member_back"
	WitnessNeeded        Type = "witness_needed"
	WitnessNotNeeded     Type = "witness_not_needed"
	StoreUnusable        Type = "store_unusable"
	StoreUsable          Type = "store_usable"
	WitnessLost          Type = "witness_lost"
	PairTookOver         Type = "pair_took_over"
	WitnessAwaited       Type = "witness_awaited"
	DiskHangs            Type = "disk_hangs"
	OperatorCommand      Type = "operator_command"
	Started              Type = "started"
	UnitFailed           Type = "unit_failed"
	UnitOnStandby        Type = "unit_on_standby"
	CloudAddressStolen   Type = "cloud_address_stolen"
	ConfigurationChanged Type = "configuration_changed"
)

// The types for changes of the status's diagnostics. The detail "code" says which.
const (
	DiagnosticRaised  Type = "diagnostic_raised"
	DiagnosticCleared Type = "diagnostic_cleared"
	// StatusCritical follows the critical diagnostics that were raised together, and names the first of them.
	StatusCritical Type = "status_critical"
)

// The types that only `vipd explain` reads.
const (
	CheckChanged        Type = "check_changed"
	SwitchoverStarted   Type = "switchover_started"
	Draining            Type = "draining"
	HookStarted         Type = "hook_started"
	HookFinished        Type = "hook_finished"
	UnitStarted         Type = "unit_started"
	UnitStopped         Type = "unit_stopped"
	UnitsStarted        Type = "units_started"
	UnitsStopped        Type = "units_stopped"
	UnitRestarting      Type = "unit_restarting"
	Voted               Type = "voted"
	LateAcknowledgement Type = "late_acknowledgement"
	LateRenewal         Type = "late_renewal"
	Stalled             Type = "stalled"

	// ElectionStarted is logged by hashicorp/raft, through package raftlog.
	ElectionStarted Type = "election_started"
)

// Log logs the event at the given level.
func (t Type) Log(log *zap.Logger, level zapcore.Level, fields ...zap.Field) {
	log.Log(level, t.Message(), append(slices.Clip(fields), zap.Field{Key: typeKey, Type: zapcore.SkipType, String: string(t)})...)
}

// typeKey names the field that carries the type to the cores of a logger. Encoders skip it.
const typeKey = "type"

// TypeOf returns the type of a log entry, or "" if it has none.
func TypeOf(message string, fields []zap.Field) Type {
	for _, f := range fields {
		if f.Type == zapcore.SkipType && f.Key == typeKey {
			return Type(f.String)
		}
	}
	return TypeWithMessage(message)
}

// Debug logs the event at debug level.
func (t Type) Debug(log *zap.Logger, fields ...zap.Field) { t.Log(log, zap.DebugLevel, fields...) }

// Info logs the event at info level.
func (t Type) Info(log *zap.Logger, fields ...zap.Field) { t.Log(log, zap.InfoLevel, fields...) }

// Warn logs the event at warn level.
func (t Type) Warn(log *zap.Logger, fields ...zap.Field) { t.Log(log, zap.WarnLevel, fields...) }

// Error logs the event at error level.
func (t Type) Error(log *zap.Logger, fields ...zap.Field) { t.Log(log, zap.ErrorLevel, fields...) }
