package drill

// Busy reports whether this host has a part in a drill that is in progress.
func (r *Runner) Busy() bool { return r.drilling.Load() || r.watching.Load() != nil || r.Restarts() }
