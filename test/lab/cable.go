package lab

// PullCable takes the host's port on the switch down, so that eth0 loses its carrier.
func (h *Host) PullCable() error { return h.setPort("down") }

// PlugCable ends PullCable.
func (h *Host) PlugCable() error { return h.setPort("up") }

func (h *Host) setPort(state string) error {
	return run("ip", "-n", h.lab.wires.ns.name, "link", "set", h.Name, state)
}
