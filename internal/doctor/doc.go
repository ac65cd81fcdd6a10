// Package doctor diagnoses a host, its daemon and its connectivity to the other
// hosts. It reports each problem with its effect and a remedy, and changes
// nothing.
//
// Each check is a function listed in [checks]. A check reports only what it has
// observed, because false alarms teach operators to ignore warnings. It also
// reports what it could not examine.
//
// The [inspections] need no daemon, so `vipd check` and the set-up commands run them too, on a [Subject].
package doctor
