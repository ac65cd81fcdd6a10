package main

// internalTargets are the packages that carry out services, fencing, cloud claims, restarts and set-up, and the runner's guards.
var internalTargets = []target{
	{
		dir: "internal/services", wiring: true, plain: true,
		files: []string{
			"service.go", "manager.go", "list.go", "items.go", "job.go", "start.go", "stop.go", "unit.go",
			"restart.go", "standby.go", "resource.go", "report.go", "judge.go", "owners.go", "hang.go",
		},
		functions: []string{
			"NewManager", "Set", "Start", "Stop", "Allow", "Supervise", "startEach", "stopRemoved", "runJob", "endJob", "admit", "isDue", "Resume", "Settled",
			"keep", "excludes", "own", "awaitsOwner", "Run", "needsStop", "isStray", "stopStrays",
			"Same", "keepResources", "canFollow", "inherit", "Check", "Obstacle", "Stopped", "Busy",
			"isCommanded", "decide", "decideOutage", "allowedCrashes", "inTurn", "observeResource", "Of", "StopTime", "retryDelay", "Restarted", "note", "update",
			"Items", "Permit", "Confirm", "observe", "failedStop", "noteResult", "StartThrough", "StopAfter", "stopLater", "nextDue", "forget",
			"isAlsoRemoved", "takeTurn", "observeUnit", "Probe", "Unconfirmed", "Unmanage", "Identity", "CheckLiveness", "killIfFrozen",
		},
		tests: []string{
			"manager_test.go", "resource_test.go", "restart_test.go", "standby_test.go", "report_test.go", "judge_test.go", "hang_test.go",
			"items_test.go", "remains_test.go", "inflight_test.go", "order_test.go", "owners_test.go", "probe_test.go", "service_test.go",
		},
	},
	{
		dir: "internal/services/systemd", wiring: true, plain: true, files: []string{"liveness.go", "processes.go"},
		functions: []string{"isFrozen", "anyRuns"}, tests: []string{"liveness_test.go"},
	},
	{
		dir: "internal/fence/dirty", wiring: true, plain: true,
		files: []string{
			"record.go", "own.go", "keeper.go", "write.go", "survey.go", "proof.go", "confirm.go",
			"reservations.go", "expiry.go", "leave.go", "answers.go", "off.go", "unlisted.go", "lapse.go",
		},
		except: []string{"Run", "NewKeeper", "change"},
		tests: []string{
			"own_test.go", "keeper_test.go", "survey_test.go", "proof_test.go", "watchdog_test.go", "answers_test.go",
			"confirm_test.go", "hook_test.go", "clean_test.go", "leave_test.go", "fence_test.go", "off_test.go", "unmanaged_test.go",
			"rejoin_test.go", "unlisted_test.go", "lapse_test.go", "stored_test.go",
		},
	},
	{
		dir: "internal/fence/dirty", wiring: true, plain: true, files: []string{"watchdog.go"}, tests: []string{"watchdog_test.go", "clean_test.go"},
		functions: []string{"useWatchdog", "reviewGuards", "endReleases"},
	},
	{
		dir: "internal/fence", wiring: true, plain: true, files: []string{"fence.go", "watcher.go", "output.go", "param.go"},
		functions: []string{"Check", "Input", "Result", "Recheck", "Doubt", "Run", "record", "SaysOff", "CheckName", "CheckValue", "Identity", "Hider"},
		tests:     []string{"fence_test.go", "limit_test.go", "watcher_test.go"},
	},
	{
		dir: "internal/fence/watchdog", wiring: true, plain: true, files: []string{"watchdog.go", "check.go", "drivers.go", "timeout.go"},
		tests: []string{"watchdog_test.go", "check_test.go", "check_integration_test.go", "drivers_test.go"},
	},
	{
		dir: "internal/cloud", wiring: true, plain: true, files: []string{"reconciler.go", "tenure.go", "script.go", "cloud.go"},
		except: []string{"New", "note", "watch", "pause", "retryPause", "backoff", "run", "String", "Unwrap"},
		tests:  []string{"reconciler_test.go", "tenure_test.go", "script_test.go", "cloud_test.go"},
	},
	{
		dir: "internal/daemon/restart", wiring: true, system: true, plain: true, files: []string{"process.go"},
		functions: []string{"Receive", "readManifest", "Record", "Descriptor", "File", "CloseRest", "Inspect", "Exec"},
		tests:     []string{"process_test.go", "exec_test.go", "sockets_test.go"},
	},
	{
		dir: "internal/setup", wiring: true, plain: true, files: []string{"file.go", "setup.go", "units.go"},
		except: []string{"write", "readFile", "Execute", "list"},
		tests:  []string{"setup_test.go", "rollback_test.go", "steps_test.go", "units_test.go", "check_test.go", "file_test.go"},
	},
	{
		dir: "internal/scriptrunner", wiring: true, plain: true,
		files: []string{"peer.go", "runner.go", "catalog.go", "spec.go", "agent.go", "fence.go", "dispatcher.go", "job.go"},
		functions: []string{
			"authenticate", "readOnly", "isUpgraded", "admit", "answer", "find", "load", "id", "checkArguments", "takesAsHook",
			"checkEnvironment", "checkAction", "retired", "fenceCall",
			"confined", "RunAgent", "NewDispatcher", "remote", "execute", "executeAgent", "text",
		},
		tests: []string{
			"runner_test.go", "agent_test.go", "fence_test.go", "cloud_test.go", "admit_test.go", "detach_test.go",
			"peer_integration_test.go", "confined_integration_test.go",
		},
		slow: "WhileTheRunnerIsAway|LostItsRunner|KillsTheGroup",
	},
}
