package daemon

import "github.com/vipd/vipd/control"

// redactor removes secrets from free text before it leaves the daemon. vipd's own messages are made without
// secrets, but the output of scripts, history stored by an earlier release and the reports of members that
// still run one may have them.
type redactor func(string) string

func (g *group) redactor() redactor { return g.cfg.settings().Redact() }

func (r redactor) texts(texts ...*string) {
	for _, text := range texts {
		*text = r(*text)
	}
}

func (r redactor) status(s *control.Status) {
	r.texts(&s.Node.Reason, &s.Hooks.LastError)
	if s.Node.Backoff != nil {
		r.texts(&s.Node.Backoff.Reason)
	}
	if s.Holder != nil {
		r.texts(&s.Holder.Failure)
	}
	for i := range s.Cluster.Members {
		m := &s.Cluster.Members[i]
		r.texts(&m.Reason, &m.Why, &m.StopFailure)
		for j := range m.Checks {
			r.texts(&m.Checks[j].Reason)
		}
	}
	for i := range s.Checks {
		r.texts(&s.Checks[i].Reason, &s.Checks[i].Output)
	}
	for i := range s.Warnings {
		r.texts(&s.Warnings[i])
	}
	for i := range s.Diagnostics {
		r.texts(&s.Diagnostics[i].Text, &s.Diagnostics[i].Hint)
	}
}

func (r redactor) changes(changes []control.Change) {
	for i := range changes {
		r.texts(&changes[i].Reason, &changes[i].Detail, &changes[i].Lost)
	}
}

func (r redactor) drill(d control.Drill) control.Drill {
	r.texts(&d.Why, &d.Failure, &d.Back)
	for i := range d.Steps {
		r.texts(&d.Steps[i].Err)
	}
	for i := range d.Views {
		r.texts(&d.Views[i].Target, &d.Views[i].Failure)
	}
	return d
}

func (r redactor) forecast(f control.Forecast) control.Forecast {
	r.texts(&f.Why)
	for i := range f.Members {
		r.texts(&f.Members[i].Why)
	}
	return f
}
