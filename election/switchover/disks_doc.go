// Package disks decides what a hung disk means for a leader. A leader needs no disk to serve, so it makes way only on
// proof that other members can write, which it gets by asking them for a test write.
package switchover
