package simulate

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/cloud/azure"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
)

// truths returns what the simulator knows about each code. Every truth is checked in every scene. A code without
// a cause here must be named, with the test that raises it, in test/rules/diagnostics_test.go.
func truths() map[diag.Code]truth {
	all := make(map[diag.Code]truth)
	for _, some := range []map[diag.Code]truth{
		holderTruths(), serviceTruths(), memberTruths(), hostTruths(), settingTruths(), outsideTruths(), pairTruths(),
		portTruths(),
	} {
		maps.Copy(all, some)
	}
	return all
}

func holderTruths() map[diag.Code]truth {
	return map[diag.Code]truth{
		diag.CodeNoLeader: {combines: true, cause: cutOff, holds: func(s *scene, v, _ *host) verdict {
			minority := 2*s.count(func(h *host) bool { return s.linked(v, h) }) <= len(s.hosts)
			return judged(minority && s.leader != v && s.inCluster(v) && !s.profile.Stored, !s.linked(v, s.leader) || s.moving())
		}},
		diag.CodeNoQuorum: {holds: func(s *scene, _, _ *host) verdict {
			return judged(false, s.count(func(h *host) bool { return !s.linked(h, s.leader) })*2 >= len(s.hosts))
		}},
		diag.CodeNoHolder: {
			profile: Profile{Fenced: true}, onHolder: true, cause: failFencing,
			holds: func(s *scene, v, _ *host) verdict {
				return judged(s.informed(v) && !holdsVIP(s.leader), !s.linked(v, s.leader) || !holdsVIP(s.leader) || !s.leader.kernel.armed || s.moving())
			},
		},
		diag.CodeHolderUnknown: {
			ofMember: true, cause: toggle(func(h *host) *atomic.Bool { return &h.noDescriptors }),
			holds: func(s *scene, v, h *host) verdict {
				return judged(h == s.leader && h != v && v.noDescriptors.Load(), h != v && (!s.linked(v, h) || s.marked(diag.CodeDiskTrouble, h)))
			},
		},
		diag.CodeFencingFailed: {profile: Profile{Fenced: true}, onHolder: true, cause: failFencing, holds: func(s *scene, v, _ *host) verdict {
			fails := v.scripts.fence.fails.Load()
			return judged(fails && v == s.leader && gateOpen(v) && !holdsVIP(v), fails)
		}},
		diag.CodeNoSuccessor: {cause: onAll(unhealthy), holds: func(s *scene, v, _ *host) verdict {
			alone := s.count(func(h *host) bool { return h.unhealthy.Load() }) == len(s.hosts)
			other := s.count(func(h *host) bool {
				return h != v && s.linked(v, h) && !s.impaired(h) && !s.marked(diag.CodeMemberPaused, h)
			}) > 0
			return judged(holdsVIP(v) && alone && !s.marked(diag.CodeFrozen, nil),
				holdsVIP(v) && !other && (s.impaired(v) || s.marked(diag.CodeMemberPaused, v)))
		}},
		diag.CodeAddressConflict: {
			lag:   usualLag,
			cause: func(s *scene, _ *host) func() { s.setRival(true); return func() { s.setRival(false) } },
			holds: func(s *scene, v, _ *host) verdict {
				return judged(s.rival && holdsVIP(s.leader) && s.informed(v), s.rival)
			},
		},
		diag.VIPServedElsewhere: {
			lag: usualLag,
			cause: func(s *scene, h *host) func() {
				powerOn := onAll(powerOff)(s, h)
				s.observe(time.Minute)
				s.setRival(true)
				powerOn()
				return func() { s.setRival(false) }
			},
			holds: func(s *scene, v, _ *host) verdict {
				return judged(s.rival && v == s.leader && !gateOpen(v), s.rival && !holdsVIP(s.leader))
			},
		},
		diag.CodeStandbyCheckFails: {
			ofMember: true, cause: toggle(func(h *host) *atomic.Bool { return &h.weightedFails }),
			holds: func(s *scene, v, h *host) verdict {
				fails := h.weightedFails.Load() && h != s.leader
				calm := s.count(func(x *host) bool { return !s.linked(v, x) || s.impaired(x) }) == 0 && holdsVIP(s.leader)
				due := fails && calm && s.informed(v) && !s.marked(diag.CodeMemberPaused, h)
				return judged(due, fails || s.stale(v, h))
			},
		},
		diag.CodeWeightedCheckFails: {
			onHolder: true, combines: true, cause: toggle(func(h *host) *atomic.Bool { return &h.weightedFails }),
			holds: func(s *scene, v, _ *host) verdict {
				fails := holdsVIP(s.leader) && s.leader.weightedFails.Load()
				return judged(fails && s.informed(v), fails)
			},
		},
	}
}

func serviceTruths() map[diag.Code]truth {
	startFails := toggle(func(h *host) *atomic.Bool { return &h.scripts.startFails })
	return map[diag.Code]truth{
		diag.CodeServiceDown: {
			ofMember: true, profile: Profile{Monitored: true}, lag: usualLag,
			cause: onAll(func(_ *scene, h *host) func() {
				h.breakService(true)
				h.killService()
				return func() { h.breakService(false) }
			}),
			holds: func(s *scene, v, h *host) verdict {
				return judged(s.informed(v) && holdsVIP(h) && !h.service.dead.IsZero(), holdsVIP(h) && (!h.service.answers() || h.daemon.script.failed))
			},
		},
		diag.CodeServiceStarting: {ofMember: true, onHolder: true, cause: slowSwitchover, holds: func(s *scene, v, h *host) verdict {
			return judged(v != h && s.informed(v) && holdsVIP(h) && h.daemon.script.running == string(agent.Master),
				holdsVIP(h) && (!h.daemon.script.up || !h.service.answers()))
		}},
		diag.CodeHolderFailing: {
			ofMember: true, onHolder: true,
			cause: func(s *scene, h *host) func() { undo := onAll(startFails)(s, h); s.switchOver(h); return undo },
			holds: func(s *scene, v, h *host) verdict {
				return judged(v != h && s.informed(v) && holdsVIP(h) && h.daemon.script.failed && h.daemon.script.last == string(agent.Master),
					holdsVIP(h) && (backsOff(h) || awaitsFailedStop(h)))
			},
		},
		diag.CodeHookSlow: {onHolder: true, cause: slowSwitchover, holds: func(_ *scene, v, _ *host) verdict {
			slow := runs(v) && v.daemon.script.running != "" && v.scripts.notify.hangs.Load() > 0
			return judged(slow, slow)
		}},
		diag.CodeHookFailed: {onHolder: true, combines: true, cause: failStop, holds: func(_ *scene, v, _ *host) verdict {
			inSameState := func(s script) bool { return s.running == "" || s.running == s.last }
			return judged(hasFailedStop(v) && inSameState(v.daemon.script), runs(v) && v.daemon.script.failed)
		}},
		diag.CodeServiceNotStopped: {ofMember: true, onHolder: true, cause: failStop, holds: func(s *scene, v, h *host) verdict {
			failed := runs(h) && h.daemon.script.failed && h.daemon.script.last != string(agent.Master)
			due := v != h && hasFailedStop(h) && h.daemon.script.term > 0 && s.current(v, h)
			return judged(due, failed || s.stale(v, h) || h.unitRuns() != "" && !holdsVIP(h))
		}},
		diag.CodeUnitCannotStart: {
			ofMember: true, profile: Profile{Units: true}, lag: selfCheckLag,
			cause: marking(diag.CodeUnitCannotStart, removeExecutable), holds: seenByAll(diag.CodeUnitCannotStart),
		},
		diag.CodeDaemonDisabled: {
			ofMember: true, lag: selfCheckLag,
			cause: marking(diag.CodeDaemonDisabled, disableDaemon), holds: seenByAll(diag.CodeDaemonDisabled),
		},
		// No simulated host has the files that show these.
		diag.CodeServiceNeedsVIP: never(), diag.CodeClientsOnLoopback: never(), diag.CodeMemberIsRealServer: never(),
		diag.UnitOnStandby: {
			profile: Profile{Units: true}, lag: time.Minute,
			cause: marking(diag.UnitOnStandby, repeatedly(func(h *host) {
				h.units.touched = time.Now()
				h.units.systemd.Queue(h.unitNames()[0], true)
			})),
			holds: func(s *scene, v, _ *host) verdict { // all hosts report it
				anywhere := slices.ContainsFunc(s.hosts, func(h *host) bool { return s.marked(diag.UnitOnStandby, h) })
				return judged(anywhere, false)
			},
		},
	}
}

func memberTruths() map[diag.Code]truth {
	return map[diag.Code]truth{
		diag.CodeMemberUnreachable: {ofMember: true, combines: true, cause: powerOff, holds: func(s *scene, v, h *host) verdict {
			gone := !s.linked(cmp.Or(s.leader, v), h)
			return judged(gone && s.informed(v) && !s.marked(diag.CodeMemberStopped, h) && !s.marked(diag.CodeRemoved, h),
				gone || h != v && (!s.linked(v, h) || s.marked(diag.CodeDiskTrouble, h)) || !s.inCluster(h))
		}},
		diag.CodeMemberStopped: {
			ofMember: true, onHolder: true,
			cause: marking(diag.CodeMemberStopped, func(s *scene, h *host) func() {
				s.mu.Lock()
				h.down, h.daemon.stopping = true, true
				s.mu.Unlock()
				h.session().session.Stop()
				return h.returns
			}),
			holds: func(s *scene, v, h *host) verdict { return s.seen(diag.CodeMemberStopped, v, h) },
		},
		diag.CodeMemberUnhealthy: {ofMember: true, combines: true, cause: unhealthy, holds: func(s *scene, v, h *host) verdict {
			return judged(h.unhealthy.Load() && s.current(v, h) && !s.marked(diag.CodeMemberPaused, h), s.impaired(h))
		}},
		diag.CodeMemberPaused: {
			ofMember: true, combines: true,
			cause: func(s *scene, h *host) func() {
				set := func(paused bool) {
					if d := h.session(); d != nil && d.setPaused(paused, nil) {
						s.mark(diag.CodeMemberPaused, h, paused)
					}
				}
				set(true)
				return func() { set(false) }
			},
			holds: func(s *scene, v, h *host) verdict {
				paused := s.marked(diag.CodeMemberPaused, h)
				return judged(paused && (v == h || s.current(v, h)), paused || s.stale(v, h))
			},
		},
		diag.CodeFrozen: {
			cause: func(s *scene, h *host) func() {
				s.must(h.session().operators.Freeze(s.t.Context()))
				s.mark(diag.CodeFrozen, nil, true)
				return func() {
					s.must(h.session().operators.Thaw(s.t.Context()))
					s.mark(diag.CodeFrozen, nil, false)
				}
			},
			holds: func(s *scene, v, _ *host) verdict { return s.seen(diag.CodeFrozen, v, nil) },
		},
		diag.CodeTooFewVoters: {cause: removal, holds: func(s *scene, v, _ *host) verdict {
			few := s.count(func(h *host) bool { return s.marked(diag.CodeRemoved, h) }) > 0
			return judged(few && s.informed(v), few)
		}},
		diag.CodeRemoved: {cause: removal, holds: func(s *scene, v, _ *host) verdict {
			return judged(s.marked(diag.CodeRemoved, v) && !s.marked(diag.CodeNoCluster, v), !s.inCluster(v))
		}},
		diag.CodeNoCluster: {
			cause: marking(diag.CodeNoCluster, marking(diag.CodeRemoved, func(s *scene, h *host) func() {
				s.must(h.session().leave(s.t.Context()))
				return func() { s.must(s.joinAll()) }
			})),
			holds: func(s *scene, v, _ *host) verdict {
				return judged(s.marked(diag.CodeNoCluster, v), !s.inCluster(v))
			},
		},
		diag.CodeDataLost: {
			ofMember: true,
			cause: marking(diag.CodeDataLost, func(s *scene, h *host) func() {
				dies(s.nemesis, h)
				h.wipe()
				h.returns()
				return func() { s.must(s.joinAll()) }
			}),
			holds: func(s *scene, v, h *host) verdict {
				lost := s.marked(diag.CodeDataLost, h)
				return judged(lost && (v == h || v == s.leader), lost)
			},
		},
		diag.DataRestored: {
			onHolder: true,
			cause: marking(diag.DataRestored, func(s *scene, h *host) func() {
				early := h.backUp()
				s.switchOver(h)
				s.observe(usualLag)
				powerOff(s, h)
				h.restore(early)
				undo := powerOff(s, s.serving(false).host) // so it cannot catch up
				h.returns()
				return undo
			}),
			holds: func(s *scene, v, _ *host) verdict {
				return judged(s.marked(diag.DataRestored, v) && s.leader == nil, s.marked(diag.DataRestored, v))
			},
		},
		diag.CodeRotationWaiting: {
			cause: marking(diag.CodeRotationWaiting, func(s *scene, h *host) func() {
				undo := powerOff(s, h)
				s.command(s.serving(false), "rotate", s.serving(false).operators.Rotate, func(error) {})
				return undo
			}),
			holds: func(s *scene, v, _ *host) verdict { return s.seenOfAny(diag.CodeRotationWaiting, v) },
		},
		// No scene has these conditions.
		diag.CodeBootstrapping: never(), diag.CodeNameTaken: never(), diag.CodeForeignCluster: never(), diag.CodeVersionsDiffer: never(),
		diag.CodeRefused: never(), diag.CodeCertificateExpiring: never(), diag.CodeCertificateExpired: never(), diag.CodeMemberTooOld: never(),
	}
}

func hostTruths() map[diag.Code]truth {
	return map[diag.Code]truth{
		diag.CodeHostFault: {ofMember: true, cause: unhealthy, holds: func(s *scene, v, h *host) verdict {
			return judged(v == h && h.unhealthy.Load() && !gateOpen(h) && !s.marked(diag.CodeMemberPaused, h), v == h && s.impaired(h))
		}},
		diag.CodeGateNotArmed: {
			combines: true, cause: func(_ *scene, h *host) func() { h.refuse(true); return func() { h.refuse(false) } },
			holds: func(_ *scene, v, _ *host) verdict { return judged(!v.kernel.armed, false) },
		},
		diag.CodeVIPsNotBound: {holds: func(_ *scene, v, _ *host) verdict { return judged(false, gateOpen(v) && !holdsVIP(v)) }},
		diag.CodeVIPsNotRemoved: {
			onHolder: true, combines: true,
			cause: func(s *scene, h *host) func() {
				refuse := func(on bool) {
					s.mu.Lock()
					defer s.mu.Unlock()
					h.kernel.faults.unbind, h.kernel.noExpiry = on, true
				}
				refuse(true)
				s.switchOver(h)
				return func() { refuse(false) }
			},
			holds: func(_ *scene, v, _ *host) verdict {
				left := v.kernel.has(v.clock.now()) && !gateOpen(v)
				return judged(left, v.kernel.stuck)
			},
		},
		diag.CodeInterference: {
			onHolder: true, lag: 5 * time.Minute,
			cause: marking(diag.CodeInterference, repeatedly(func(h *host) {
				h.kernel.bound = false
				h.kernel.changed()
			})),
			holds: local(diag.CodeInterference),
		},
		diag.CodeDiskTrouble: {
			onHolder: true, lag: time.Minute,
			cause: marking(diag.CodeDiskTrouble, func(s *scene, h *host) func() {
				h.diskFull.Store(true)
				s.switchOver(h) // makes it write
				return func() { h.diskFull.Store(false) }
			}),
			holds: local(diag.CodeDiskTrouble),
		},
		diag.CodeDiskSlow: {
			ofMember: true, lag: 2 * usualLag,
			cause: marking(diag.CodeDiskSlow, func(s *scene, h *host) func() {
				h.disk.setLatency(s.detect * 3 / 4)
				stop := s.keepWriting()
				return func() {
					stop()
					h.disk.setLatency(0)
				}
			}),
			holds: func(s *scene, _, h *host) verdict { return judged(s.marked(diag.CodeDiskSlow, h), false) },
		},
		diag.CodeLogStalled: never(), // see invSlownessIsShown
		diag.CodeRelayFailing: {
			profile: Profile{Relay: true},
			cause: marking(diag.CodeRelayFailing, func(s *scene, h *host) func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				tunnel := h.kernel.relay
				h.kernel.relay = nil
				return func() {
					s.mu.Lock()
					defer s.mu.Unlock()
					h.kernel.relay = tunnel
				}
			}),
			holds: local(diag.CodeRelayFailing),
		},
	}
}

func settingTruths() map[diag.Code]truth {
	return map[diag.Code]truth{
		diag.CodeVIPsDiffer: {
			ofMember: true,
			cause: marking(diag.CodeVIPsDiffer, func(s *scene, h *host) func() {
				return s.edit(h, func(c *config.Config) { c.VIP.Addresses = addresses([]string{outside, another}) })
			}),
			holds: func(s *scene, v, h *host) verdict {
				differ := s.leader != nil && s.marked(diag.CodeVIPsDiffer, h) != s.marked(diag.CodeVIPsDiffer, s.leader)
				return judged(differ && s.current(v, h), differ || s.marked(diag.CodeVIPDisputed, h))
			},
		},
		diag.CodeVIPDisputed: {
			profile: Profile{Groups: true},
			cause: marking(diag.CodeVIPDisputed, func(s *scene, h *host) func() {
				return s.edit(h, func(c *config.Config) { c.VIP.Addresses, c.Groups = addresses([]string{outside, inside}), nil })
			}),
			holds: func(s *scene, v, _ *host) verdict { return s.seenOfAny(diag.CodeVIPDisputed, v) },
		},
		diag.CodeGroupOnOneHost: {
			profile: Profile{Groups: true},
			cause: marking(diag.CodeGroupOnOneHost, func(s *scene, h *host) func() {
				return onAll(func(s *scene, o *host) func() {
					if o == h {
						return func() {}
					}
					return s.edit(o, func(c *config.Config) { c.Groups = nil })
				})(s, h)
			}),
			holds: func(s *scene, v, _ *host) verdict { return s.seenOfAny(diag.CodeGroupOnOneHost, v) },
		},
		diag.CodeCheckTargetsVIP: {
			cause: marking(diag.CodeCheckTargetsVIP, func(s *scene, h *host) func() {
				return s.edit(h, func(c *config.Config) {
					c.Checks[0].Probe = health.TCP{Address: netip.MustParseAddrPort(outside + ":80")}
				})
			}),
			holds: local(diag.CodeCheckTargetsVIP),
		},
		diag.CodeConfigPending: {
			lag: time.Minute,
			cause: marking(diag.CodeConfigPending, func(_ *scene, h *host) func() {
				h.rewrites(func(c *config.Config) { withWeightedCheck(c); c.Node.Priority = 7 })
				return func() { h.rewrites(withWeightedCheck) }
			}),
			holds: local(diag.CodeConfigPending),
		},
		diag.CodeDetectIgnored: {
			cause: marking(diag.CodeDetectIgnored, func(s *scene, _ *host) func() {
				s.must(s.tryDetect(2 * s.detect))
				return func() { s.must(s.tryDetect(s.detect)) }
			}),
			holds: func(s *scene, v, _ *host) verdict { return s.seenOfAny(diag.CodeDetectIgnored, v) },
		},
		diag.CodeDetectChanging: {holds: func(s *scene, v, _ *host) verdict {
			return judged(false, s.seenOfAny(diag.CodeDetectIgnored, v) != no)
		}},
	}
}

// outsideTruths are about the witness's store and the cloud.
func outsideTruths() map[diag.Code]truth {
	pair := Profile{Nodes: 2, Stored: true}
	return map[diag.Code]truth{
		diag.CodeWitnessUnusable: {
			ofMember: true, profile: pair, lag: time.Minute,
			cause: marking(diag.CodeWitnessUnusable, func(s *scene, h *host) func() { loseStore(s.world, h); return s.store.heal }),
			holds: func(s *scene, v, h *host) verdict {
				return judged(s.marked(diag.CodeWitnessUnusable, h), s.seenOfAny(diag.CodeWitnessLost, v) != no)
			},
		},
		diag.CodeWitnessLost: {
			profile: pair, lag: time.Minute,
			cause: marking(diag.CodeWitnessLost, func(s *scene, _ *host) func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				for _, o := range s.store.objects {
					o.deleted = true
				}
				return s.store.heal
			}),
			holds: func(s *scene, v, _ *host) verdict { return s.seenOfAny(diag.CodeWitnessLost, v) },
		},
		diag.CodeWitnessNotAdded: {
			onHolder: true, lag: time.Minute,
			cause: marking(diag.CodeWitnessNotAdded, func(s *scene, h *host) func() {
				h.noDescriptors.Store(true) // so it cannot have the others test the store
				undo := s.edit(h, func(c *config.Config) { c.Witness.URL = storeURL })
				return func() { undo(); h.noDescriptors.Store(false) }
			}),
			holds: local(diag.CodeWitnessNotAdded),
		},
		diag.CodeWitnessNeeded: {profile: pair, cause: powerOff, lag: usualLag, holds: func(s *scene, v, _ *host) verdict {
			return judged(s.profile.Stored && gateOpen(v) && !s.linked(s.hosts[0], s.hosts[1]), false)
		}},
		diag.CodeCloudEvent: {
			cause: marking(diag.CodeCloudEvent, func(s *scene, h *host) func() {
				set := func(events ...azure.Event) {
					s.cloud.mu.Lock()
					defer s.cloud.mu.Unlock()
					s.cloud.events = events
				}
				set(azure.Event{ID: "1", Kind: "Redeploy", VMs: []string{"prod-" + h.name}, NotBefore: time.Now().Add(48 * time.Hour)})
				return func() { set() }
			}),
			holds: func(s *scene, v, _ *host) verdict { return s.seenOfAny(diag.CodeCloudEvent, v) },
		},
		diag.CodeMetadataUnreachable: {
			lag: 3 * time.Minute,
			cause: marking(diag.CodeMetadataUnreachable, func(s *scene, h *host) func() {
				set := func(dead bool) {
					s.cloud.mu.Lock()
					defer s.cloud.mu.Unlock()
					s.cloud.dead[h.name] = dead
				}
				set(true)
				return func() { set(false) }
			}),
			holds: local(diag.CodeMetadataUnreachable),
		},
	}
}

// --- the real state; the caller holds world.mu ---

func runs(h *host) bool     { return h != nil && h.daemon != nil && h.daemon.ready.Load() }
func gateOpen(h *host) bool { return runs(h) && h.kernel.isOpen(h.clock.now()) }
func holdsVIP(h *host) bool { return gateOpen(h) && h.kernel.has(h.clock.now()) }
func backsOff(h *host) bool { return runs(h) && h.daemon.agent.State().Backoff.Failure != "" }

func (s *scene) count(is func(*host) bool) int {
	return len(slices.DeleteFunc(slices.Clone(s.hosts), func(h *host) bool { return !is(h) }))
}

func (s *scene) marked(code diag.Code, h *host) bool { return s.marks[claim{code: code, subject: h}] }

func (s *scene) inCluster(h *host) bool {
	return !s.marked(diag.CodeRemoved, h) && !s.marked(diag.CodeDataLost, h)
}

// linked reports whether both hosts are running members and reach each other.
func (s *scene) linked(a, b *host) bool {
	return runs(a) && runs(b) && s.inCluster(a) && s.inCluster(b) && !s.cuts[[2]*host{a, b}] && !s.cuts[[2]*host{b, a}]
}

// informed reports whether v can ask a leader.
func (s *scene) informed(v *host) bool { return s.linked(v, s.leader) && !v.noDescriptors.Load() }

// current reports whether what h reports gets to v.
func (s *scene) current(v, h *host) bool { return s.informed(v) && s.informed(h) }

// stale reports whether v may have only an earlier report of h.
func (s *scene) stale(v, h *host) bool { return v != h && !s.current(v, h) }

// moving reports whether a gate has just opened, so that a sample may have missed the time without a holder.
func (s *scene) moving() bool {
	return s.count(func(h *host) bool { return time.Since(h.kernel.opened) < time.Second }) > 0
}

// impaired reports whether anything is wrong with h that makes it unhealthy.
func (s *scene) impaired(h *host) bool {
	return h.unhealthy.Load() || !h.kernel.armed || backsOff(h) || !runs(h) || time.Since(h.daemon.process.began) < time.Second ||
		s.recentDiskTrouble(h) || s.marked(diag.CodeVIPDisputed, h) || s.marked(diag.DataRestored, h) || s.rival
}

// recentDiskTrouble reports whether h should still distrust its disk.
func (s *scene) recentDiskTrouble(h *host) bool {
	return time.Since(s.allowed[claim{diag.CodeDiskTrouble, h, h}]) < time.Minute
}

// seen judges a condition that an operator has caused, and that the cluster tells all members of.
func (s *scene) seen(code diag.Code, v, h *host) verdict {
	return judged(s.marked(code, h) && s.informed(v), s.marked(code, h))
}

// seenOfAny is seen for a mark on any host.
func (s *scene) seenOfAny(code diag.Code, v *host) verdict {
	marked := s.count(func(h *host) bool { return s.marked(code, h) }) > 0
	return judged(marked && s.informed(v), marked)
}

// local judges a condition that only the marked host knows of.
func local(code diag.Code) func(*scene, *host, *host) verdict {
	return func(s *scene, v, _ *host) verdict { return judged(s.marked(code, v), false) }
}

func never() truth { return truth{holds: func(*scene, *host, *host) verdict { return no }} }

// --- causes ---

type cause = func(s *scene, h *host) (undo func())

func (s *scene) must(err error) {
	if err != nil {
		s.fail("%v", err)
	}
}

func (s *scene) mark(code diag.Code, h *host, on bool) {
	s.mu.Lock()
	s.marks[claim{code: code, subject: h}] = on
	s.mu.Unlock()
	s.sample()
}

// marking marks the host while c lasts.
func marking(code diag.Code, c cause) cause {
	return func(s *scene, h *host) func() {
		s.mark(code, h, true)
		undo := c(s, h)
		return func() {
			undo()
			s.sample()
			s.mark(code, h, false)
		}
	}
}

// keepWriting has the holder write an entry every few seconds, until stop is called.
func (s *scene) keepWriting() (stop func()) {
	d := s.serving(false)
	ctx, stop := context.WithCancel(context.Background())
	s.running.Go(func() {
		for wait.Sleep(ctx, 2*time.Second) {
			_, err := d.node.CommittedStatus(ctx)
			if ctx.Err() == nil {
				s.must(err)
			}
		}
	})
	return stop
}

func onAll(c cause) cause {
	return func(s *scene, _ *host) func() {
		var undos []func()
		for _, h := range s.hosts {
			undos = append(undos, c(s, h))
		}
		return func() {
			for _, undo := range undos {
				undo()
			}
		}
	}
}

// repeatedly calls do every three seconds, with world.mu held.
func repeatedly(do func(*host)) cause {
	return func(s *scene, h *host) func() {
		var over atomic.Bool
		s.running.Go(func() {
			for ; !over.Load() && !s.isOver(); time.Sleep(3 * time.Second) {
				s.mu.Lock()
				do(h)
				s.mu.Unlock()
			}
		})
		return func() { over.Store(true) }
	}
}

func toggle(of func(*host) *atomic.Bool) cause {
	return func(_ *scene, h *host) func() {
		of(h).Store(true)
		return func() { of(h).Store(false) }
	}
}

func unhealthy(s *scene, h *host) func() {
	return toggle(func(h *host) *atomic.Bool { return &h.unhealthy })(s, h)
}

func powerOff(s *scene, h *host) func() {
	dies(s.nemesis, h)
	return h.returns
}

func cutOff(s *scene, h *host) func() {
	for _, o := range s.world.others(h) {
		part(s.nemesis, h, o)
	}
	return s.network.heal
}

func removal(s *scene, h *host) func() {
	return marking(diag.CodeRemoved, func(s *scene, h *host) func() {
		s.must(s.serving(false).operators.Remove(s.t.Context(), control.Removal{Node: h.name, TwoVoters: true}))
		return func() { s.must(s.joinAll()) }
	})(s, h)
}

func failFencing(s *scene, h *host) func() {
	undo := onAll(toggle(func(h *host) *atomic.Bool { return &h.scripts.fence.fails }))(s, h)
	dies(s.nemesis, h)
	return undo
}

// failStop makes the hook fail that stops the service on h.
func failStop(s *scene, h *host) func() {
	h.scripts.notify.fails.Store(true)
	s.switchOver(h)
	return func() { h.scripts.notify.fails.Store(false) }
}

func slowSwitchover(s *scene, h *host) func() {
	for _, o := range s.world.others(h) {
		o.scripts.notify.hangs.Store(int64(hookTimeout - time.Second))
	}
	s.switchOver(h)
	return func() {
		for _, o := range s.hosts {
			o.scripts.notify.hangs.Store(0)
		}
	}
}

// switchOver asks h for a switchover, if it holds. It does not wait for the outcome, which may be a refusal.
func (s *scene) switchOver(h *host) {
	if d := s.serving(false); d != nil && d.host == h {
		s.running.Go(func() { _, _ = d.operators.Transfer(s.t.Context(), control.Transfer{}) })
	}
}

// withWeightedCheck is the file of each host in a scene.
func withWeightedCheck(c *config.Config) {
	c.Checks = append(c.Checks, c.Checks[0])
	c.Checks[len(c.Checks)-1].Name, c.Checks[len(c.Checks)-1].Weight = "weighted", weighted
}

// edit changes the file of h, and reloads.
func (s *scene) edit(h *host, change func(*config.Config)) (undo func()) {
	h.rewrites(func(c *config.Config) { withWeightedCheck(c); change(c) })
	h.reloads(s.t)
	return func() {
		h.rewrites(withWeightedCheck)
		h.reloads(s.t)
	}
}

// awaitsFailedStop reports whether h has not started its service, which another host has failed to stop.
func awaitsFailedStop(h *host) bool {
	return !h.daemon.script.up && slices.ContainsFunc(h.otherMachines(), func(o *host) bool { return o.tenure().hasFailed })
}

// hasFailedStop reports whether the last hook of h has failed to stop the service. A stop that fails after a failed
// start counts as done, since the service has ended.
func hasFailedStop(h *host) bool {
	return runs(h) && h.daemon.script.failed && h.daemon.script.last != string(agent.Master) && !h.tenure().hasCrashed
}
