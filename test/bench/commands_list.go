package main

import (
	"strings"

	"github.com/vipd/vipd/internal/control"
)

// This file lists what the section commands times. A test compares the lists with the program's public surface.

// call is a command line or a request.
type call struct {
	// line is "vipd ARGUMENTS", or a pattern such as "GET /v1/status" for the control socket or "admin GET /ui" for the
	// admin port. The words in capitals are replaced, see [stopwatch.expand].
	line string
	// posts has the routes that the command consists of, and that are timed through it.
	posts []control.Route
}

func cli(line string, posts ...control.Route) call { return call{"vipd " + line, posts} }

// name returns the line without the arguments that only select a group or carry a value.
func (c call) name() string {
	name, _, _ := strings.Cut(c.line, "?")
	return strings.NewReplacer(" GROUP", "", " --token TOKEN", "").Replace(name)
}

// reads change nothing. They are timed in each situation, on the holder and on a standby.
func reads() []call {
	all := []call{
		cli("status"), cli("status -o json"), cli("status --check"), cli("leader GROUP"), cli("history GROUP"), cli("explain GROUP"),
		cli("events"), cli("simulate GROUP"), cli("diff"), cli("detect"), cli("log-level"), cli("token list"), cli("witness status"),
		cli("version"), cli("completion bash"), cli("completion fish"), cli("completion powershell"),
		cli("completion zsh"), cli("report FILE"),
	}
	for _, path := range []string{
		"status", "leader", "history", "simulate", "events", "evidence?PERIOD", "drills", "tokens", "witness", "diff", "restart", "log-level",
	} {
		all = append(all, call{line: "GET /v1/" + path})
	}
	for _, path := range []string{"", "metrics", "healthz", "readyz", "ui", "ui/events", "v1/events"} {
		all = append(all, call{line: "admin GET /" + path})
	}
	return all
}

// reloadOfAll finds no change. It is timed like the reads, and has a target of its own.
func reloadOfAll() call { return cli("reload --all", control.PostReloadPlan, control.PostReloadMember) }

// tokenCreation provides TOKEN and ID for later calls.
func tokenCreation() call { return cli("token create -o json", control.PostTokenCreate) }

// routineChanges leave the cluster as it was. They are timed in each situation, on a standby.
func routineChanges() []call {
	return []call{
		cli("reload", control.PostReload), cli("log-level info", control.PostLogLevel),
		cli("pause", control.PostPause), cli("resume", control.PostResume),
		cli("freeze", control.PostFreeze), cli("thaw", control.PostThaw),
		tokenCreation(), cli("token revoke ID", control.PostTokenRevoke),
		cli("transfer GROUP SELF", control.PostTransfer), cli("transfer GROUP HOLDER"),
	}
}

// rareChanges need all hosts, or take seconds. They are timed once in each cluster, on a standby.
func rareChanges() []call {
	return []call{
		cli("check"), cli("doctor", control.PostTestPorts), cli("confirm-stopped SELF", control.PostConfirmStopped),
		cli("service unmanage GROUP", control.PostServiceUnmanage), cli("resume SELF GROUP"),
		cli("service stop GROUP", control.PostServiceStop), cli("service start GROUP", control.PostServiceStart),
		cli("rotate", control.PostRotate), cli("drill GROUP", control.PostDrill), cli("restart", control.PostRestart), cli("spread"),
	}
}

// steps are the commands that form a cluster, change its kind, and take it apart.
type steps struct{ init, join, detect, remove, leave, addWitness, removeWitness, pair call }

func clusterSteps() steps {
	return steps{
		init:          cli("init", control.PostInit),
		join:          cli("join PEER --token TOKEN", control.PostJoin),
		detect:        cli("detect "+longDetect.String(), control.PostDetect),
		remove:        cli("remove --two-voters DOWN", control.PostRemove),
		leave:         cli("leave --two-voters", control.PostLeave),
		addWitness:    cli("witness add STORE", control.PostWitnessAdd),
		removeWitness: cli("witness remove", control.PostWitnessRemove),
		pair:          cli("pair confirm"),
	}
}

// changes returns all calls that are not reads.
func changes() []call {
	s := clusterSteps()
	all := append([]call{reloadOfAll()}, routineChanges()...)
	all = append(all, rareChanges()...)
	return append(all, s.init, s.join, s.detect, s.remove, s.leave, s.addWitness, s.removeWitness, s.pair)
}
