package health

// riseFall applies rise and fall thresholds to a check's results. The first
// result sets the state immediately, since there is no history at startup.
// After that, it takes [riseFall.fall] consecutive failures or
// [riseFall.rise] consecutive successes to change it.
type riseFall struct {
	fall, rise int
	known      bool
	healthy    bool
	failures   int // consecutive
	successes  int // consecutive
}

// add records a result and reports whether the state changed.
func (j *riseFall) add(ok bool) (changed bool) {
	if ok {
		j.successes++
		j.failures = 0
	} else {
		j.successes = 0
		j.failures++
	}
	healthy := j.healthy
	switch {
	case !j.known:
		healthy = ok
	case j.healthy && j.failures >= j.fall, !j.healthy && j.successes >= j.rise:
		healthy = !j.healthy
	}
	changed = !j.known || healthy != j.healthy
	j.known = true
	j.healthy = healthy
	return changed
}
