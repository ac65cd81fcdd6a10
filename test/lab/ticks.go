package lab

import (
	"slices"
	"sync/atomic"
	"time"
)

const blockSize = 1024

// ticks is a growing list of rounds with one writer, the prober's thread, and any number of
// readers. No reader or writer waits.
type ticks struct {
	blocks atomic.Pointer[[]*[blockSize]cell]
	length atomic.Int64
}

// cell is a Tick that is still being measured. All fields are 0 until the round is sent, so rounds
// that are left out need no write.
type cell struct {
	sent     atomic.Int64 // ns since the prober's start, plus 1
	took     atomic.Int64
	answered atomic.Uint32
}

// begin notes that a round leaves now. Rounds begin in rising order.
func (t *ticks) begin(tick int, now time.Duration) {
	for tick >= len(t.list())*blockSize {
		longer := append(t.list(), new([blockSize]cell))
		t.blocks.Store(&longer)
	}
	t.cell(tick).sent.Store(int64(now) + 1)
	t.length.Store(int64(tick) + 1)
}

// note adds answers, and the time so far, to a round that has begun.
func (t *ticks) note(tick int, now time.Duration, who Answers) {
	if tick < 0 || tick >= int(t.length.Load()) {
		return
	}
	c := t.cell(tick)
	c.took.Store(int64(now) + 1 - c.sent.Load())
	c.answered.Or(uint32(who))
}

// from copies the rounds beginning with first.
func (t *ticks) from(first int) []Tick {
	end := int(t.length.Load())
	copied := slices.Grow([]Tick(nil), max(0, end-first))
	for i := first; i < end; i++ {
		c := t.cell(i)
		copied = append(copied, Tick{
			Sent:     time.Duration(c.sent.Load() - 1),
			Took:     time.Duration(c.took.Load()),
			Answered: Answers(c.answered.Load()),
		})
	}
	return copied
}

func (t *ticks) cell(tick int) *cell { return &t.list()[tick/blockSize][tick%blockSize] }

func (t *ticks) list() []*[blockSize]cell {
	if blocks := t.blocks.Load(); blocks != nil {
		return *blocks
	}
	return nil
}
