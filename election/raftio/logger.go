package raftio

import (
	"errors"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"
)

// This file adapts the logging of hashicorp/raft to zap.

// operatorMessages lists the Raft warnings and errors that operators need because nothing
// else reports them: unreadable data on disk, and snapshots that cannot be
// taken or installed.
//
// All others are logged at debug level. Package election reports unreachable
// members, lost leases and leaders itself, and package datadir reports failed
// writes. Much of what Raft calls an error is normal while a host is down or
// catching up. testdata/messages.txt lists all messages.
func operatorMessages() []string {
	return []string{
		"failed to get last log index", "failed to get last vote term", "failed to get last vote candidate",
		"failed to get log", "failed to get log entry", "failed to get previous log", "failed to append entry",
		"failed to take snapshot", "failed to list snapshots", "failed to open snapshot", "failed to restore snapshot",
		"failed to copy snapshot", "failed to receive whole snapshot", "failed to finalize snapshot",
	}
}

// isExpected reports whether a line's fields contain an expected error, such as a
// compacted log entry or a postponed snapshot.
func isExpected(details []any) bool {
	return slices.ContainsFunc(details, func(detail any) bool {
		err, ok := detail.(error)
		if !ok {
			return false
		}
		postponed := strings.HasPrefix(err.Error(), "cannot take snapshot now") // Raft has no value for this error
		return postponed || errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, raft.ErrNothingNewToSnapshot) || errors.Is(err, raft.ErrRaftShutdown)
	})
}

func isForOperator(message string, details []any) bool {
	return slices.Contains(operatorMessages(), message) && !isExpected(details)
}

// raftLogger forwards Raft's log lines to zap. The zap core must not block,
// because Raft logs from its main loop. Only the methods that Raft uses are
// forwarded.
type raftLogger struct {
	hclog.Logger
	log *zap.SugaredLogger
}

// NewLogger returns a Raft logger that writes to log, which must not block. Lines
// that operators do not need are demoted to debug level.
func NewLogger(log *zap.Logger) hclog.Logger {
	return raftLogger{hclog.NewNullLogger(), log.Sugar()}
}

// Error logs at error level if operators need the line, and at debug level
// otherwise.
func (l raftLogger) Error(msg string, args ...any) {
	if isForOperator(msg, args) {
		l.log.Errorw("raft: "+msg, args...)
		return
	}
	l.Debug(msg, args...)
}

// Warn logs at warning level if operators need the line, and at debug level
// otherwise.
func (l raftLogger) Warn(msg string, args ...any) {
	if isForOperator(msg, args) {
		l.log.Warnw("raft: "+msg, args...)
		return
	}
	l.Debug(msg, args...)
}

// Info logs at debug level.
func (l raftLogger) Info(msg string, args ...any) { l.Debug(msg, args...) }

// Debug logs at debug level.
func (l raftLogger) Debug(msg string, args ...any) { l.log.Debugw("raft: "+msg, args...) }

// With returns a logger that adds fields to each line.
func (l raftLogger) With(args ...any) hclog.Logger { return raftLogger{l.Logger, l.log.With(args...)} }

// Named returns the same logger: each line names raft already.
func (l raftLogger) Named(string) hclog.Logger { return l }
