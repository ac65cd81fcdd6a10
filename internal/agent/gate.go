package agent

// Gate is the known state of the kernel gate. This host never holds unless the
// gate is armed.
type Gate struct {
	Armed  bool   `json:"Armed"`  // the gate is installed and active
	Err    string `json:"Err"`    // why the gate is not armed
	Breaks int    `json:"Breaks"` // how often an armed gate was found inactive since startup
}

func (d *decision) noteGate(e GateChecked) {
	if d.Gate.Armed && e.Err != "" {
		d.Gate.Breaks++
	}
	d.Gate.Armed = e.Err == ""
	d.Gate.Err = e.Err
}

// rearm tries to reinstall an inactive gate.
func (d *decision) rearm() {
	if !d.Gate.Armed && !d.Policy.Witness {
		d.do(Arm{})
	}
}
