package rules

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/testkit"
)

// truthsFile has the simulator's table: for each code the real condition, and how to cause it.
const truthsFile = "../simulate/diagnostics_truths_test.go"

// raisedBy names the codes for which that table has no cause, by the test that raises them.
var raisedBy = map[string]string{
	"TestLogIsStalledOnlyWithoutTheLeaderOrAQuorum":      "log_stalled",
	"TestHostSaysWhatItWaitsFor":                         "pair_waits",
	"TestHostWarnsIfItCouldNotTellThatItIsCutOff":        "pair_no_reference",
	"TestRequestedFenceIsShownAndKeepsTheServiceAway":    "fence_pending",
	"TestPairKeepsAChosenModeAgainstTheOneInTheFile":     "witness_ignored",
	"TestDifferenceIsAWarningOnEveryHostUntilItEnds":     "checks_differ setting_missing config_differs",
	"TestTrialLeavesTheVIPToItsOwnerUntilItEnds":         "cutover_unfinished",
	"TestDaemonGivesWayToKeepalivedUnlessItIsAMember":    "keepalived_runs",
	"TestForecastAgreesWithTheTakeover":                  "pair_blocked",
	"TestHostWarnsOfABlindProbeUnlessItsFileExpectsThat": "pair_unchecked",
	"TestFindings":                          "no_quorum bootstrapping versions_differ certificate_expiring certificate_expired vips_not_bound",
	"TestWarningsOfGroupsAreSaidOnce":       "other",
	"TestAHostThatGivesAJoinUpMayJoinLater": "not_member",
	"TestARotationThatWaitsForALostMemberEndsWithItsRemovalAndAnotherFollows": "refused",
	"TestAMemberThatTakesTheNameOfAnotherKeepsItsOwnUntilItHasANewOne":        "name_taken",
	"TestASecondClusterAtTheAddressOfAMemberIsWarnedOf":                       "foreign_cluster",
	"TestInvalidFileIsReported":                                               "config_invalid",
	"TestDetectBelowFiveRoundTripsIsRefused":                                  "detect_too_short",
	"TestARestartDuringAChangeKeepsTheLongerBound":                            "detect_changing",
	"TestGroupThatCannotStartLeavesTheDaemonRunning":                          "group_failed",
	"TestGroupWithoutAddressIsNotRenamedByOneReload":                          "group_renamed",
	"TestFailuresAreForeseenAndExplained":                                     "route_failed",
	"TestLeftoverRoutesAreReportedUntilTheyAreGone":                           "routes_not_removed",
	"TestHostsFormAClusterThroughASwitchThatDropsTheirLargePackets":           "large_packets_lost",
	"TestANeighbourIsStaleIfItKeepsSendingOnlyToAStandby":                     "neighbour_stale",
	"TestFailedResetIsReportedForAWhile":                                      "reset_failed",
	"TestRelayTableIsReportedWhenNearlyFull":                                  "relay_table_full",
	"TestATCPProbeIsAWarningUntilItSendsRequests":                             "probe_without_request",
	"TestAReplacedProgramIsNoticed":                                           "restart_pending",
	"TestWarnsOnlyWhenLittleIsLeft":                                           "disk_space_low inodes_low descriptors_low conntrack_low",
	"TestTheEndToEndCheckReportsOnlyWhatItCanJudge":                           "vip_unreachable",
	"TestReadinessIsKnownOnEveryHost": "peer_link_blocked member_off_segment " +
		"data_dir_unwritable failover_no_quorum failover_no_standby",
	"TestAssessJudgesOnlyWhatTheReportsShow": "service_port_blocked out_of_descriptors " +
		"exclusive_violated failover_unverified",
	"TestDispatcherReportsAPermissionErrorInTheSandbox":    "script_denied",
	"TestDispatcherRunsScriptsItselfWhileTheRunnerIsAway":  "script_runner_unavailable",
	"TestScriptsWrittenForKeepalivedAreFound":              "script_uses_keepalived script_expects_prefix",
	"TestFenceAgentFaultsShowOnEveryHost":                  "fence_unavailable",
	"TestFenceAgentThatIsUnfitIsAWarning":                  "fence_agent_unfit",
	"TestMissingStopHookIsAWarningInAnExclusiveGroup":      "stop_hook_missing",
	"TestUnprotectedDataIsRefused":                         "storage_unfenced",
	"TestStartEndsAtTheFirstFailure":                       "unit_start_failed",
	"TestStopFailsAfterItsTimeout":                         "unit_stop_failed",
	"TestUnitStartIsCancelledWithTheLease":                 "unit_busy",
	"TestServicesAreExaminedByCheck":                       "unit_unusable unit_enabled unit_stop_unawaited unit_before_vipd",
	"TestOCFItemsAreExaminedByCheck":                       "resource_invalid",
	"TestOCFStopThatDoesNothingKeepsTheSuccessorWaiting":   "resource_degraded resource_not_stopped",
	"TestCloudRepairsALateCall":                            "cloud_stolen",
	"TestCloudOutageMovesNothing":                          "cloud_unconfirmed cloud_unreachable",
	"TestCloudHostThatCannotClaimHandsOver":                "cloud_no_access",
	"TestCheckWarnsWhereAMachineCannotBeToldFromItsClones": "no_machine_id",
	"TestInspectionsRunWhereTheyHaveWhatTheyNeed": "stop_timeout_short probe_port_unprivileged watchdog_timeout_short " +
		"admin_unusable witness_slow",
	"TestCheckWarnsOfANetworkThatCutsOffThePeers":      "vip_prefix_wide",
	"TestStatusHasWhatDoctorFinds":                     "clients_on_loopback",
	"TestStatusHasWhatDoctorFindsAboutUnits":           "service_needs_vip",
	"TestStatusGetsWhatIsCertainAndNoAdvice":           "member_is_real_server",
	"TestHolderThatTheLoadBalancerLeavesOutIsAWarning": "holder_unprobed",
	"TestDerive": "setup_bad_flag setup_vip_not_floating " +
		"setup_vip_off_link setup_interface_ambiguous setup_address_ambiguous setup_peer_unreachable",
	"TestSetupRefusesUnsuitableUnits":                            "setup_unit_unusable",
	"TestSecretsInTheWrongFormAreWarnings":                       "secret_readable param_in_doubt",
	"TestStoppedServiceStaysStoppedThroughAPowerCut":             "service_stopped",
	"TestUnmanagedHostKeepsWhatAnOperatorStarts":                 "service_unmanaged service_runs_unmanaged",
	"TestInspectSaysWhatToListOrAdd":                             "unit_unsuitable unit_alias",
	"TestFullServerIsOnlyAWarning":                               "service_full",
	"TestLivenessOnAnUnusedPortIsOnlyAWarning":                   "liveness_port_unused",
	"TestKilledUnitIsNotReadyUntilItHasStarted":                  "unit_killed",
	"TestFreezeThatFollowsTheVIPKillsNothingMore":                "unit_frozen_again",
	"TestAuditWarnsIfNoPortIsOnAVIP":                             "unit_not_on_vip",
	"TestUnitThatLosesItsDaemonIsAWarning":                       "unit_without_processes",
	"TestSetupNamesTheCommandThatOpensTheFirewall":               "setup_firewall",
	"TestVerdictIsAWarningWhileTheServiceHasFailedOnAllStandbys": "standbys_failed",
	"TestSetupIsRefusedWhileAnotherRuns":                         "setup_busy",
	"TestTooOldHolderIsNeitherFencedNorDoubled":                  "member_too_old",
	"TestPairIsWellOnlyIfBothHostsCanHold":                       "pair_unmet",
	"TestUndoneCommandsAreReportedForAnHour":                     "pair_undone",
	"TestSetupRefusesAPeerPortInUse":                             "setup_port_in_use",
	"TestSetupKeepsAnEditedFile":                                 "setup_file_edited setup_already_member",
	"TestSetupIsUndoneWhereverItFailsOrIsInterrupted":            "setup_interrupted setup_start_failed",
	"TestSetupKeepsTheDataOfAHostThatCannotLeave":                "setup_incomplete",
}

// needSystemd are refusals of a setup that need root and a booted host. `make verify STAGES=acceptance` provokes them.
var needSystemd = []string{"setup_unsupported", "setup_vip_in_use"}

func TestEveryCodeIsRaisedByATest(t *testing.T) {
	tests, covered := testNames(t), slices.Clone(needSystemd)
	for test, codes := range raisedBy {
		if covered = append(covered, strings.Fields(codes)...); !tests[test] {
			t.Errorf("%s: there is no %s", codes, test)
		}
	}
	declared := declaredCodes(t)
	for _, row := range strings.Split(testkit.Read(t, truthsFile), "\n\t\tdiag.")[1:] {
		if name, truth, _ := strings.Cut(row, ":"); regexp.MustCompile(`\bcause: `).MatchString(truth) {
			covered = append(covered, string(declared[name]))
		}
	}
	for _, e := range diag.Catalog() {
		if !slices.Contains(covered, string(e.Code)) {
			t.Errorf("%s: add a truth with a cause to %s, or name the test that raises it in raisedBy", e.Code, truthsFile)
		}
	}
	for _, code := range covered {
		if entry(diag.Code(code)).Code == "" {
			t.Errorf("there is no code %q", code)
		}
	}
}
