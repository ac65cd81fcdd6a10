package rollout

// Verdict says what a rollout does to the VIPs of a group.
type Verdict string

// The verdicts.
const (
	Stays    Verdict = "stays"
	MayMove  Verdict = "may_move"
	Moves    Verdict = "moves"
	Released Verdict = "released" // no host holds afterwards
)

// Forecast is the verdict for one group. This package predicts nothing: see internal/daemon/reload/forecast.go.
type Forecast struct {
	Group   string  `json:"group"` // "" is the default group
	Holder  string  `json:"holder"`
	Verdict Verdict `json:"verdict"`
	Why     string  `json:"why,omitempty"`
}

// Forecast asks predict for the verdict of each group that has a holder, provided that the rollout may be applied.
func (r *Rollout) Forecast(predict func(group, holder string) (verdict Verdict, why string)) {
	if !r.MayApply() {
		return
	}
	for _, h := range r.Hosts {
		for _, o := range h.Groups {
			if o.Holds {
				verdict, why := predict(o.Group, h.Name)
				r.Forecasts = append(r.Forecasts, Forecast{Group: o.Group, Holder: h.Name, Verdict: verdict, Why: why})
			}
		}
	}
}
