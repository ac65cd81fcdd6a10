package main

// daemonTargets are the parts of the daemon that decide about services, fencing, cloud claims, restarts and spread.
var daemonTargets = []target{
	{
		dir: "internal/daemon", wiring: true, plain: true,
		files:     []string{"restart_plan.go", "resume.go", "../config/restart.go"},
		tests:     []string{"inheritance_test.go", "restart_plan_test.go"},
		functions: []string{"WithRestartKeys", "RestartPlan", "RestartLayout", "load", "take"},
	},
	{
		dir: "internal/daemon/feature", wiring: true, plain: true, files: []string{"policy.go"}, tests: []string{"policy_test.go"},
		functions: []string{"IsExclusive", "ItemNames", "HasFenceDevice", "Units"},
	},
	{
		dir: "internal/daemon/reload", wiring: true, plain: true, files: []string{"transaction.go", "rename_noaddress.go"},
		tests: []string{"transaction_test.go", "rename_noaddress_test.go"}, except: []string{"CatchUp"},
	},
	// The endpoint has its own tests in virtual time, where a mutant that never closes a port fails instead of hanging.
	{dir: "internal/daemon/ports", wiring: true, plain: true, files: []string{"endpoint.go"}, tests: []string{"endpoint_test.go"}},
	{
		dir: "internal/daemon/ports", wiring: true, plain: true, files: []string{"ports.go"}, tests: []string{"ports_test.go"},
		functions: []string{"Checks", "Reopen", "Listeners", "Close", "Try"},
	},
	{
		dir: "internal/daemon/readiness", wiring: true, plain: true, files: []string{"assess.go", "fencing.go", "monitor.go"},
		tests: []string{
			"assess_test.go", "reasons_test.go", "fencing_test.go", "pair_test.go", "monitor_test.go", "exchange_test.go", "publish_test.go",
			"port_test.go",
		},
		except: []string{"Run", "due", "exchange", "Answer", "receive"}, // these say when reports travel
	},
	{
		dir: "internal/daemon/supervisor", wiring: true, plain: true,
		files: []string{"dirty.go", "fence.go", "fence_devices.go", "scripts.go", "units.go"},
		tests: []string{"dirty_test.go", "fence_devices_test.go", "scripts_test.go", "units_test.go", "fence_test.go", "start_test.go"},
		functions: []string{
			"checkNotReplaced", "notify", "unitsOfOthers", "passedChecks", "finalReport", "fenceTimeout", "checkCanFence", "checkIdentified", "deviceKey",
			"Claim", "Survey", "checkTarget", "Device", "isOff", "runAgent", "runFence", "defers", "started", "fenceObstacle",
			"Defers", "unitChecks",
		},
	},
	{
		dir: "internal/daemon/supervisor", wiring: true, plain: true, testedIn: "internal/daemon/reload",
		files: []string{"scripts.go"}, tests: []string{"ended_agent_test.go"}, functions: []string{"stopAfterAgent"},
	},
	{
		dir: "internal/daemon/supervisor", wiring: true, plain: true, only: waitForPort,
		files: []string{"units.go"}, tests: []string{"units_test.go"},
	},
	{
		dir: "internal/daemon", wiring: true, plain: true, testedIn: "test/simulate", skip: waitForPort,
		files: []string{
			"restart.go", "resume.go", "cloudclaim/cloudclaim.go", "supervisor/dirty.go", "supervisor/renamed_group.go",
			"supervisor/confirm.go", "supervisor/end.go", "supervisor/fence.go",
			"supervisor/fence_devices.go", "supervisor/scripts.go", "supervisor/units.go",
		},
		tests: []string{
			"wiring_cloud_test.go", "wiring_confirm_test.go", "wiring_fencing_test.go", "wiring_maintenance_test.go",
			"wiring_proof_test.go", "wiring_procedures_test.go",
			"wiring_rename_test.go", "wiring_resources_test.go",
			"wiring_restart_test.go", "wiring_restart_refusal_test.go", "wiring_restart_wait_test.go",
			"wiring_services_test.go", "wiring_warmup_test.go", "wiring_watchdog_test.go", "hang_test.go",
			"wiring_hooks_test.go", "wiring_repair_test.go",
		},
		except: []string{
			// The targets above have these.
			"checkNotReplaced", "load", "take", "notify", "unitsOfOthers", "passedChecks", "finalReport", "fenceTimeout", "checkCanFence",
			"checkIdentified", "deviceKey",
			"Claim", "Survey", "checkTarget", "Device", "isOff", "runAgent", "runFence", "defers", "started", "fenceObstacle",
			"Defers", "unitChecks", "stopAfterAgent",
			// These only report.
			"dirtyDiagnostics", "Complete", "cloudDiagnostics", "obstacles", "measure",
			"fencing", "testFenceDevice", "MissingTargets", "Restarted", "hasRecordedTerm", "restartRefusal",
			// These say when, not whether.
			"busy", "awaitRenewal", "awaitResumption", "encode",
			// These only pass calls on.
			"Run", "Feature",
			// These only apply a reload, whose decisions are in internal/daemon/reload.
			"Remove", "configure",
			// This needs the files of a real host.
			"watchScripts",
		},
	},
	{
		dir: "internal/daemon/spread", wiring: true, plain: true, files: []string{"spreader.go", "view.go"},
		tests: []string{"spreader_test.go", "failover_test.go", "view_test.go"},
	},
}

// waitForPort are the changes to the wait for the port after a start. A needless wait takes no time in the simulator.
var waitForPort = []string{"!x.Up", "Renotified", "NoteStart"}
