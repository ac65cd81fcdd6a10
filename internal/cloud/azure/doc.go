// Package azure handles Azure Scheduled Events, which announce maintenance of
// virtual machines. [Metadata] reads and approves the events. [Decide] is a
// pure function that determines a member's response to them.
//
// All facts about Azure in this package come from
// https://learn.microsoft.com/azure/virtual-machines/linux/scheduled-events.
package azure
