package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/kernel"
	"github.com/vipd/vipd/internal/daemon/preflight"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// This file deals with a keepalived that manages the same VIPs on this host, outside a cutover.
//
// A host in no cluster has promised nothing, so it gives way: the daemon runs no session, and so has no gate, hooks,
// checks, units or ports. A member must keep its gate, because another member may hold. It only warns.

// errKeepalived ends the sessions of a host that is in no cluster.
var errKeepalived = errors.New("keepalived manages the VIPs")

// How often the daemon looks for keepalived. Outside a cluster, the gate must go before a new keepalived has elected
// its master.
const (
	keepalivedIntervalOutside = 250 * time.Millisecond
	keepalivedIntervalMember  = 5 * time.Second
)

// keepalivedRestartTime is how long keepalived must be gone before a session begins, so that none does in its restart.
const keepalivedRestartTime = 2 * time.Second

// keepalivedFeature returns the loop that notices a keepalived during a session.
func (h *host) keepalivedFeature() feature.Feature {
	var isContested atomic.Bool
	look := func(ctx context.Context, givesWay chan<- struct{}) {
		for {
			isContested.Store(h.Machine.HasKeepalived())
			interval := wait.Coalesced(keepalivedIntervalMember)
			if h.node.Outline().Cluster == "" {
				if isContested.Load() {
					close(givesWay)
					return
				}
				interval = keepalivedIntervalOutside
			}
			if !wait.Sleep(ctx, interval) {
				return
			}
		}
	}
	return feature.Feature{
		Name: "keepalived",
		Run: func(ctx context.Context) error {
			givesWay := make(chan struct{})
			go look(ctx, givesWay) // not awaited: a read in /proc may hang with another process
			select {
			case <-givesWay:
				return errKeepalived
			case <-ctx.Done():
				return nil
			}
		},
		Verify: func(p *hostreport.Part) { // through the report, all hosts warn
			if isContested.Load() {
				p.SelfCheck.Notice(diag.KeepalivedRuns(h.cfg.settings().Node.Name))
			}
		},
	}
}

// awaitKeepalived returns once the daemon may begin its sessions, or ctx is done. Meanwhile it tells operators why it
// waits.
func awaitKeepalived(ctx context.Context, program Program, cfg *config.Config, log *zap.Logger) error {
	for _, group := range cfg.All() { // at boot, `vipd close` runs before keepalived does
		if _, err := kernel.Release(vip.Config{Instance: group.Socket}); err != nil {
			return err
		}
	}
	socket, operators, err := claimSocket(nil, cfg.Socket, log)
	if err != nil {
		return err
	}
	defer socket.Unlock() //nolint:errcheck // the next claim reports a lock that is left
	why := diag.AwaitsCutover(config.Command("vipd cutover", cfg.File))
	server := &http.Server{Handler: waitingRoutes(program, cfg, why), ReadTimeout: 5 * time.Second}
	defer server.Close()
	go server.Serve(operators) //nolint:errcheck // it ends with Close
	log.Warn(why.Text, zap.String("hint", why.Hint))
	program.Notify(systemd.SdNotifyReady + "\nSTATUS=" + why.String())
	defer program.Notify("STATUS=")
	seen := time.Now()
	for time.Since(seen) < keepalivedRestartTime && wait.Sleep(ctx, keepalivedIntervalOutside) {
		program.Notify(systemd.SdNotifyWatchdog)
		if preflight.IsContested(cfg) {
			seen = time.Now()
		}
	}
	return nil
}

// waitingRoutes answers the query for the status, and refuses every other request.
func waitingRoutes(program Program, cfg *config.Config, why diag.Diagnostic) http.Handler {
	answer := func(w http.ResponseWriter, code int, body []byte) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Connection", "close")
		w.WriteHeader(code)
		_, _ = w.Write(body) // the client has gone
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/status", func(w http.ResponseWriter, _ *http.Request) {
		s := control.Status{Time: time.Now(), Instance: cfg.Name, Diagnostics: []diag.Diagnostic{why}}
		s.Node = control.Node{
			Name: cfg.Node.Name, Address: cfg.Node.Address.String(), Version: program.Version,
			State: control.StateBackup, Reason: errKeepalived.Error(), Since: program.Started, Uptime: control.Millis(time.Since(program.Started)),
		}
		s.Gate.Error = errKeepalived.Error()
		s.Hooks.Configured = cfg.Hooks.Notifies()
		s.VIP.Addresses = config.VIPPrefixes(cfg.VIP)
		body, _ := json.Marshal(s.Complete()) // it has nothing that could fail
		answer(w, http.StatusOK, body)
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		body, _ := json.Marshal(control.ErrorOf(why.Err())) // it has nothing that could fail
		answer(w, http.StatusInternalServerError, body)
	})
	return mux
}
