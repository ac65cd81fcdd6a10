package election

import "github.com/vipd/vipd/internal/pair"

// Pair returns this host's part in its pair.
func (n *Node) Pair() pair.Votes { return nil }
