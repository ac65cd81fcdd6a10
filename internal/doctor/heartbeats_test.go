package doctor

import "testing"

func TestStolenTimeIsNamedAsTheCauseOfADelay(t *testing.T) {
	h := &Host{files: tree{}}
	put(h, "proc/stat", "cpu  100 0 100 700 0 0 0 100 50 0\ncpu0 1 1 1 1 1 1 1 1 1 1\n", "")
	before := h.processorTime()
	put(h, "proc/stat", "cpu  110 0 110 750 0 0 0 130 90 0\n", "")
	w := Watched{Stolen: before.stolenUntil(h.processorTime())}
	if got := w.remedyForLate(); w.Stolen != 30 || got[:len("the hypervisor gave 30 %")] != "the hypervisor gave 30 %" {
		t.Errorf("%v %% stolen: %s", w.Stolen, got)
	}
}
