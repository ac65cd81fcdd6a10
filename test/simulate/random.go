package simulate

import (
	"math"
	"math/rand/v2"
	"sync"
	"time"
)

// random is a source of random numbers that many goroutines may use.
type random struct {
	mu  sync.Mutex
	rng *rand.Rand
}

func newRandom(seed, stream uint64) *random {
	return &random{rng: rand.New(rand.NewPCG(seed, stream))}
}

// below returns a number from 0 to n-1.
func (c *random) below(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rng.IntN(n)
}

// in returns true once in n times on average.
func (c *random) in(n int) bool { return c.below(n) == 0 }

// unit returns a number from 0 to 1.
func (c *random) unit() float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rng.Float64()
}

// upTo returns a duration up to d. It is a microsecond at least, since the status shows a shorter one as none.
func (c *random) upTo(d time.Duration) time.Duration {
	drawn := time.Duration(c.unit() * float64(d))
	return max(drawn, min(d, time.Microsecond))
}

// exponential returns a duration that is mean on average. Its distribution is that of the time
// between independent events.
func (c *random) exponential(mean time.Duration) time.Duration {
	return time.Duration(-math.Log(1-c.unit()) * float64(mean))
}

// between returns a duration from a to b, with every order of magnitude equally likely.
func (c *random) between(a, b time.Duration) time.Duration {
	return time.Duration(float64(a) * math.Pow(float64(b)/float64(a), c.unit()))
}
