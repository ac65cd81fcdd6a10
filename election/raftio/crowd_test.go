package raftio

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCrowdOfFewGroupsChangesNothing(t *testing.T) {
	for _, c := range []*Crowd{nil, NewCrowd(func() int { return groupsPerStep - 1 })} {
		c.Support("a")
		if c.Factor() != 1 || c.IsCampaigning("a", time.Hour) {
			t.Errorf("the factor is %d, or the candidate is waited for", c.Factor())
		}
	}
}

func TestCrowdRemembersACandidateBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewCrowd(func() int { return 33 })
		c.Support("a")
		if c.Factor() != 9 || !c.IsCampaigning("a", time.Second) || c.IsCampaigning("b", time.Second) {
			t.Errorf("the factor is %d, or the wrong candidate campaigns", c.Factor())
		}
		time.Sleep(time.Second)
		if c.IsCampaigning("a", time.Second) {
			t.Error("a candidate that has stopped is waited for")
		}
	})
}
