// Package dirtylog connects packages dirty and fence to the cluster. A [Log] keeps in the default group's log on which
// hosts a service may run, and which fences were requested. [Members] describes the hosts of one group, and calls them.
// The daemon decides whom to fence.
//
// All methods are safe for concurrent use.
package dirtylog
