package election

import (
	"github.com/vipd/vipd/election/internal/group"
	"github.com/vipd/vipd/election/internal/rpc"
)

// This file has the released names that an internal package declares.

// Settings may change while a member runs, see [Node.Set].
type Settings = group.Settings

// Formation configures automatic bootstrap: hosts join or create a cluster without an operator's command.
type Formation = group.Formation

// Record is what a node passes on to the process that replaces its own; see [lease.Record].
type Record = group.Record

// DefaultPort is the peer port for addresses that do not specify one.
const DefaultPort = rpc.DefaultPort
