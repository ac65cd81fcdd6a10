package config

import (
	"reflect"
	"testing"

	"github.com/vipd/vipd/internal/config/drift"
)

func TestSettingAShortLimitIsAChangeButNoDifferenceBetweenHosts(t *testing.T) {
	plain := parsed(t, protectionTop+"services: [a, b]\nhooks: {notify: /bin/true}")
	limited := parsed(t, protectionTop+"services: [{unit: a, start_timeout: 2m}, {unit: b, restart_timeout: 10s}]\nhooks: {notify: /bin/true, timeout: 30s}")
	if !plain.Hooks.Overtime || limited.Hooks.Overtime || len(Difference(plain, limited)) != 3 {
		t.Errorf("overtime: %t and %t; changes: %v", plain.Hooks.Overtime, limited.Hooks.Overtime, Difference(plain, limited))
	}
	if !reflect.DeepEqual(plain.Shared(drift.Host{}), limited.Shared(drift.Host{})) {
		t.Error("the hosts differ")
	}
}
