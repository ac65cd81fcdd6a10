package main

// daemonTargets are the parts of the daemon that decide about services, fencing, cloud claims, restarts and spread.
var daemonTargets = []target{
	{
		dir: "daemon", wiring: true, plain: true,
		files: []string{"dirty.go", "fence.go", "fence_devices.go", "rename_noaddress.go", "restart.go", "restart_plan.go", "resume.go", "scripts.go", "units.go"},
		tests: []string{"dirty_test.go", "fence_devices_test.go", "inheritance_test.go", "rename_noaddress_test.go", "restart_plan_test.go", "scripts_test.go", "units_test.go"},
		functions: []string{
			"checkNotReplaced", "refuseUnlinkedRename", "servicesOnlyIn", "withRestartKeys", "RestartPlan", "layout", "load", "take", "notify", "unitsOfOthers",
			"isExclusive", "finalReport", "fenceTimeout", "checkCanFence", "checkIdentified", "deviceKey",
		},
	},
	{
		dir: "daemon", wiring: true, plain: true, testedIn: "internal/test/simulate",
		files: []string{"checks.go", "cloud.go", "fence_devices.go", "group_failures.go", "dirty.go", "earlier_releases.go", "fence.go", "restart.go", "resume.go", "scripts.go", "units.go"},
		tests: []string{
			"wiring_cloud_test.go", "wiring_confirm_test.go", "wiring_fencing_test.go", "wiring_maintenance_test.go", "wiring_proof_test.go", "wiring_rename_test.go", "wiring_resources_test.go",
			"wiring_restart_test.go", "wiring_restart_refusal_test.go", "wiring_restart_wait_test.go", "wiring_services_test.go", "wiring_watchdog_test.go",
		},
		except: []string{
			// The target above has these.
			"checkNotReplaced", "withRestartKeys", "load", "take", "notify", "unitsOfOthers",
			"isExclusive", "finalReport", "fenceTimeout", "checkCanFence", "checkIdentified", "deviceKey",
			// This needs a member of an earlier release.
			"fetchUnstopped",
			// These only report.
			"add", "remove", "diagnostics", "dirtyDiagnostics", "withCloud", "cloudDiagnostics", "probeClouds", "cloudFigures", "unitsStatus", "isUnitCheck",
			"fencing", "testFenceDevice", "missingTargets", "Restarted", "hasRecordedTerm", "restartRefusal",
			// These say when, not whether.
			"busy", "awaitRenewal", "awaitResumption", "encode", "extendStopTimeout",
			// These only pass calls on.
			"Run",
			// These need the files of a real host.
			"checkUnits", "watchScripts",
		},
	},
	{dir: "daemon/internal/spreader", wiring: true, plain: true, files: []string{"spreader.go", "view.go"}, tests: []string{"spreader_test.go", "failover_test.go", "view_test.go"}},
}
