package events

import "slices"

// Kind groups the types that operators and programs know under one name. Events with a kind are
// notable: they reach `vipd events` and the event hook. docs/monitoring.md describes each.
type Kind struct {
	Name  string // never changes
	ID    string // the MESSAGE_ID in the journal; never changes
	Types []Type
}

// Kind returns the kind that the type belongs to, or the zero Kind.
func (t Type) Kind() Kind {
	for _, k := range Kinds() {
		if slices.Contains(k.Types, t) {
			return k
		}
	}
	return Kind{}
}

// Kinds returns all kinds.
func Kinds() []Kind {
	return []Kind{
		{"lease_gained", "6f8d1996291740c09cee249d6317302a", []Type{LeaseGained, LeaseRegained}},
		{"lease_lost", "c0823c50b17f4065b534a3b87a1abf9a", []Type{LeaseLost, LeaseInGrace}},
		{"lease_given_up", "fce0c52cbc6b4ab680a88fa31c1c2ee8", []Type{LeaseReleased}},
		{"holder_changed", "5bfcc7060e6248d9bd3a90db2ec5bd62", []Type{HolderChanged}},
		{"state_changed", "1543afc17c254b3599cc0fc6b2cb0be2", []Type{StateChanged}},
		{"hook_failed", "4e50435ec1d149539ac026a2e899c04c", []Type{HookFailed, PrepareHookFailed}},
		{"unit_failed", "0d6f3c5b9a8e4f21b7c4e2a9d15f6083", []Type{UnitFailed}},
		{"unit_on_standby", "a3b1e7c24d5f4869930c7f1e8b62d4a5", []Type{UnitOnStandby}},
		{"cannot_hold", "e19ae1bb37984f109fbcbdb6ecc0c6d3", []Type{CannotHold}},
		{"address_conflict", "40fcd4e0c73845d58b48b11a8f9208ea", []Type{AddressConflict}},
		{"cloud_address_stolen", "7c2e9b41d6a34f08b5e1a0c39f47d812", []Type{CloudAddressStolen}},
		{"fencing", "b7f22af2e6e14c129dc718fd6c1a463f", []Type{Fencing}},
		{"member_joined", "88b3c873a4b44d63a8440b85ffae86e8", []Type{MemberJoined}},
		{"member_removed", "215f2504838f4c1c99e8d6b62f8a61fb", []Type{MemberRemoved, SelfRemoved}},
		{"member_silent", "17e1af66542c446cb863bd2b780851e8", []Type{MemberSilent}},
		{"member_stopped", "fdb555ae94d5457086012473084dd699", []Type{MemberStopped}},
		{"member_back", "72880418287247ce99e5673822c548df", []Type{MemberBack}},
		{"witness_changed", "b4d2327620b7455ba7ce99639dd4829f", []Type{
			WitnessNeeded, WitnessNotNeeded,
			StoreUnusable, StoreUsable, WitnessLost,
			WitnessAwaited, PairTookOver,
		}},
		{"disk_hangs", "1339d49bd0ca44caaceb44f976dd04ae", []Type{DiskHangs}},
		{"status_critical", "3b540cf736454d7ba9445f8382004500", []Type{StatusCritical}},
		{"order", "3aa3056002d543a5a429e6e1c253eba2", []Type{OperatorCommand}},
		{"started", "479cebea27b742858bcafd470f418be2", []Type{Started}},
		{"configuration_changed", "89e36c3e8b314604b5f10608a20ea84a", []Type{ConfigurationChanged}},
	}
}
