package kernel

import (
	"slices"

	"github.com/vipd/vipd/vip"
)

// This file blocks the VIPs that a group has in its file but may not serve, because another group or machine has them.
// Such a VIP is withheld. It cannot stay behind the group's gate, which opens for the other VIPs. Nor can it be left
// without a gate, since another program may have added it to this host.

// withheldSuffix is appended to a group's instance name to name its second
// gate.
const withheldSuffix = ".withheld"

// Withhold puts exactly these addresses behind a second gate. Nothing ever sets the deadline of that gate.
func (k *Linux) Withhold(addresses []vip.Address) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if slices.Equal(addresses, k.withheld) {
		return nil
	}
	return k.armWithheld(addresses)
}

// armWithheld replaces the second gate, or removes it if there are no addresses. The caller holds k.mu.
func (k *Linux) armWithheld(addresses []vip.Address) (err error) {
	var gate *vip.Gate
	if own := k.Config(); len(addresses) == 0 {
		err = clearWithheld(own.Instance)
	} else {
		gate, err = armGate(vip.Config{Instance: own.Instance + withheldSuffix, Addresses: addresses, NoForward: own.NoForward}, k.log)
	}
	if err != nil {
		return err
	}
	if k.withheldGate != nil {
		k.withheldGate.Detach()
	}
	k.withheldGate = gate
	k.withheld = addresses
	return nil
}

// clearWithheld removes the second gate of an instance.
func clearWithheld(instance string) error {
	_, err := vip.Clear(vip.Config{Instance: instance + withheldSuffix})
	return err
}
