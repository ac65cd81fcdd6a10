package dirty

import (
	"testing"
	"time"
)

func TestCleanAnswerOutlastsASilence(t *testing.T) {
	moreItems := marked()
	moreItems.Listed = append(moreItems.Listed, "other.service")
	for name, c := range map[string]struct {
		between func(s *site)
		report  Report
		want    string
	}{
		"nothing has changed":       {func(*site) {}, marked(), ""},
		"it has been silent before": {func(s *site) { s.vm1.silent = true; s.vm2.finds("", marked(), "") }, marked(), ""},
		"its record has changed":    {func(s *site) { s.vm1.tell("", failed()) }, marked(), "vm1 silent: busy"},
		"the term has changed":      {func(s *site) { s.vm2.leases = map[string]uint64{"": 5} }, marked(), "vm1 silent"},
		"it has held":               {func(s *site) { s.unreleased = []Identity{s.vm1.identity()} }, marked(), "vm1 silent"},
		"it has reported a failure": {func(s *site) { s.vm1.stopFailure = tag + "busy" }, marked(), "vm1 silent: busy"},
		"the mark was withdrawn":    {func(s *site) { s.vm2.tell("", clean()) }, marked(), "vm1 silent"},
		"the group has a new item":  {func(*site) {}, moreItems, "vm1 silent"},
		"it has answered otherwise": {func(s *site) {
			s.vm1.in("").Report(stopping())
			s.vm2.finds("", marked(), "vm1 stopping")
		}, marked(), "vm1 silent"},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.vm1.tell("", serving())
				s.vm1.in("").Report(clean()) // the log does not get it
				s.vm2.finds("", marked(), "")
				time.Sleep(time.Second)
				c.between(s)
				s.vm1.silent = true
				s.vm2.finds("", c.report, c.want)
			})
		})
	}
}

func TestCleanAnswerDoesNotLetBothHostsStart(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.in("").Report(clean())
		s.vm2.finds("", marked(), "")
		s.vm1.finds("", marked(), "vm2 stopping") // its record stays the same
	})
}

func TestCleanAnswerDoesNotLastWithoutAMarkInTheLog(t *testing.T) {
	for name, report := range map[string]Report{"unmarked": clean(), "not exclusive": plain(marked())} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.vm1.tell("", failed())
				s.vm1.in("").Report(clean())
				s.vm2.finds("", report, "")
				s.vm1.silent = true
				s.vm2.finds("", report, "vm1 silent: busy")
			})
		})
	}
}

func TestCleanAnswerOutlastsEachKindOfSilence(t *testing.T) {
	for name, silence := range map[string]func(*site){
		"it only acknowledges": func(s *site) { s.vm1.mute = true },
		"all were silent":      func(s *site) { s.vm1.silent, s.outage = true, time.Minute },
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.vm1.tell("", serving())
				s.vm1.in("").Report(clean())
				s.vm2.finds("", marked(), "")
				silence(s)
				s.vm2.finds("", marked(), "")
			})
		})
	}
}
