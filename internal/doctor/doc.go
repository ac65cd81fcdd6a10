// Package doctor diagnoses a host, its daemon and its connectivity to the other
// hosts. It reports each problem with its effect and a remedy, and changes
// nothing.
//
// The daemon judges whatever can cost clients service. Doctor reports its status, and calls the same functions, which
// also works without a daemon. Its own checks take seconds, or find what only an operator can judge.
//
// Each check is a function listed in [checks]. A check reports only what it has
// observed, because false alarms teach operators to ignore warnings. It also
// reports what it could not examine.
//
// The [inspections] need no daemon, so `vipd check` and the set-up commands run them too, on a [Subject].
package doctor
