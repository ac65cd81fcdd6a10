package datadir

import "testing"

func TestContradictsFindsOnlyWhatRaftCannotProduce(t *testing.T) {
	leader := LineageLog{Term: 4, Last: 12, Entries: []LineageEntry{{2, 1}, {3, 1}, {4, 1}}}
	for name, test := range map[string]struct {
		last     uint64
		entries  []LineageEntry
		snapshot Position
		want     bool
	}{
		"empty":                               {},
		"equal":                               {12, leader.Entries, Position{11, 3}, false},
		"behind":                              {11, []LineageEntry{{1, 7}, {2, 1}, {3, 1}}, Position{}, false},
		"behind the leader's snapshot":        {9, []LineageEntry{{1, 7}}, Position{9, 1}, false},
		"only a snapshot":                     {12, nil, Position{12, 4}, false},
		"uncommitted entries of an old term":  {13, []LineageEntry{{2, 1}, {2, 5}, {2, 6}, {2, 7}}, Position{10, 2}, false},
		"another last entry in the same term": {12, []LineageEntry{{2, 1}, {3, 1}, {4, 2}}, Position{}, true},
		"another first entry":                 {12, []LineageEntry{{2, 2}, {3, 1}, {4, 1}}, Position{}, true},
		"another term before the same entry":  {12, []LineageEntry{{2, 1}, {2, 1}, {4, 1}}, Position{}, true},
		"ahead in the leader's term":          {13, []LineageEntry{{4, 1}, {4, 1}}, Position{}, true},
		"a snapshot beyond the leader's log":  {13, nil, Position{13, 3}, true},
		"a snapshot of another term":          {11, nil, Position{11, 2}, true},
	} {
		if got := (LineageLog{Term: 4, Last: test.last, Entries: test.entries}).Contradicts(leader, test.snapshot); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
