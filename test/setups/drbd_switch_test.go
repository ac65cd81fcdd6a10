//go:build kernels

package setups

import (
	"fmt"
	"net"
	"net/http"
)

const switchPassword = "secret"

// switchAgent takes the place of fence_ipmilan. Its device is [mirror.startPowerSwitch].
const switchAgent = `#!/bin/sh
while IFS== read -r name value; do
	case $name in action) action=$value ;; ip) bmc=$value ;; username) user=$value ;; password) password=$value ;; esac
done
if [ "$action" = metadata ]; then
	echo '<resource-agent name="switch"><parameters>'
	printf '<parameter name="%s"/>' ip username password lanplus cipher
	echo '</parameters></resource-agent>'
	exit
fi
status=$(curl --silent --fail --max-time 10 --user "$user:$password" "http://10.11.12.100/$action/$bmc") || exit 1
exit "$status"`

// startPowerSwitch plays the BMCs of both guests. It answers their user with the exit status of a fence agent.
func (m *mirror) startPowerSwitch() {
	routes := http.NewServeMux()
	for i, g := range m.guests {
		bmc := fmt.Sprint("10.11.12.", 101+i)
		routes.HandleFunc("/status/"+bmc, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, map[bool]int{false: 0, true: 2}[g.isOff()])
		})
		routes.HandleFunc("/off/"+bmc, func(w http.ResponseWriter, _ *http.Request) {
			if m.switchFails.Load() {
				fmt.Fprint(w, 1)
				return
			}
			g.cutPower()
			fmt.Fprint(w, 0)
		})
	}
	authenticate := func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "vipd" || password != switchPassword {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		routes.ServeHTTP(w, r)
	}
	var listener net.Listener
	m.must(m.Client.Within(func() (err error) { listener, err = net.Listen("tcp4", ":80"); return err }))
	server := &http.Server{Handler: http.HandlerFunc(authenticate)}
	go server.Serve(listener)
	m.t.Cleanup(func() { server.Close() })
}
