package control

// Redactor removes secrets from free text before it leaves the daemon. vipd's own messages are made without
// secrets, but the output of scripts and stored history may have them.
type Redactor func(string) string

// Texts redacts any texts.
func (r Redactor) Texts(texts ...*string) {
	for _, text := range texts {
		*text = r(*text)
	}
}

// Status redacts a status.
func (r Redactor) Status(s *Status) {
	r.Texts(&s.Node.Reason, &s.Hooks.LastError)
	if s.Node.Backoff != nil {
		r.Texts(&s.Node.Backoff.Reason)
	}
	if s.Holder != nil {
		r.Texts(&s.Holder.Failure)
	}
	for i := range s.Cluster.Members {
		m := &s.Cluster.Members[i]
		r.Texts(&m.Reason, &m.Why, &m.StopFailure)
		for j := range m.Checks {
			r.Texts(&m.Checks[j].Reason)
		}
	}
	for i := range s.Checks {
		r.Texts(&s.Checks[i].Reason, &s.Checks[i].Output)
	}
	for i := range s.Warnings {
		r.Texts(&s.Warnings[i])
	}
	for i := range s.Diagnostics {
		r.Texts(&s.Diagnostics[i].Text, &s.Diagnostics[i].Hint)
	}
}

// Changes redacts changes of holder.
func (r Redactor) Changes(changes []Change) {
	for i := range changes {
		r.Texts(&changes[i].Reason, &changes[i].Detail, &changes[i].Lost)
	}
}

// Drill redacts a drill.
func (r Redactor) Drill(d Drill) Drill {
	r.Texts(&d.Why, &d.Failure, &d.Back)
	for i := range d.Steps {
		r.Texts(&d.Steps[i].Err)
	}
	for i := range d.Views {
		r.Texts(&d.Views[i].Target, &d.Views[i].Failure)
	}
	return d
}

// Forecast redacts a prediction.
func (r Redactor) Forecast(f Forecast) Forecast {
	r.Texts(&f.Why)
	for i := range f.Members {
		r.Texts(&f.Members[i].Why)
	}
	return f
}
