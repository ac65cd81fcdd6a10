package ports

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/config"
)

// idle returns an endpoint that only holds its port, and so works in a bubble. It counts the listeners that it has served.
func idle(served *int) *endpoint {
	return &endpoint{log: zap.NewNop(), handle: func(ctx context.Context, l net.Listener) error {
		*served++
		<-ctx.Done()
		return l.Close()
	}}
}

func TestEndpointTakesItsPortOnceThatIsFree(t *testing.T) {
	at, other := occupy(t)
	synctest.Test(t, func(t *testing.T) {
		served := 0
		e := idle(&served)
		if err := e.open(t.Context(), config.Admin{Listen: at}); !errors.Is(err, syscall.EADDRINUSE) || e.listenError() == nil {
			t.Errorf("got %v, and then %v", err, e.listenError())
		}
		defer e.close()
		time.Sleep(5 * listenRetry / 2)
		_ = other.Close()
		time.Sleep(listenRetry)
		if synctest.Wait(); served != 1 || e.listenError() != nil {
			t.Errorf("it has served %d listeners: %v", served, e.listenError())
		}
	})
}

func TestEndpointThatIsSwitchedOffForgetsItsError(t *testing.T) {
	at, _ := occupy(t)
	synctest.Test(t, func(t *testing.T) {
		e := idle(new(int))
		if e.open(t.Context(), config.Admin{Listen: at}) == nil {
			t.Error("a port in use is accepted")
		}
		if err := errors.Join(e.reopen(t.Context(), config.Admin{}), e.listenError()); err != nil {
			t.Error(err)
		}
	})
}

func TestEndpointStopsWaitingForAPortThatItWasRefused(t *testing.T) {
	at, other := occupy(t)
	synctest.Test(t, func(t *testing.T) {
		served := 0
		e := idle(&served)
		if _ = e.open(t.Context(), config.Admin{}); e.reopen(t.Context(), config.Admin{Listen: at}) == nil {
			t.Error("a port in use is accepted")
		}
		defer e.close()
		_ = other.Close()
		time.Sleep(5 * listenRetry / 2)
		if synctest.Wait(); served != 0 {
			t.Error("it serves a port")
		}
	})
}

func TestInheritedPortWaitsForTheFirstSession(t *testing.T) {
	at, l := occupy(t)
	process := inherit(t, l)
	synctest.Test(t, func(t *testing.T) {
		served, opened := 0, make(chan struct{})
		e := idle(&served)
		e.process, e.opened = process, opened
		err := e.open(t.Context(), config.Admin{Listen: at})
		defer e.close()
		if synctest.Wait(); err != nil || served != 0 {
			t.Errorf("it has served %d listeners: %v", served, err)
		}
		close(opened)
		if synctest.Wait(); served != 1 {
			t.Error("it does not serve")
		}
	})
}

func TestEndpointServesOnePortAtATime(t *testing.T) {
	taken, _ := occupy(t)
	at := freePorts(t, 2)
	synctest.Test(t, func(t *testing.T) {
		served := 0
		e := idle(&served)
		want := func(after string, listeners int, open netip.AddrPort) {
			t.Helper()
			synctest.Wait()
			if l := e.listener.Load(); served != listeners || (l != nil) != open.IsValid() || l != nil && l.Address != open {
				t.Errorf("after %s it has served %d listeners, and has %v", after, served, l)
			}
			for _, one := range at {
				if free := Try(t.Context(), new(config.Config), listening(one, one)) == nil; free == (one == open) {
					t.Errorf("after %s the port %s is free: %t", after, one, free)
				}
			}
		}
		session, end := context.WithCancel(t.Context())
		err := e.open(session, config.Admin{Listen: at[0]})
		end()
		want("the session", 1, at[0])
		err = errors.Join(err, e.reopen(t.Context(), config.Admin{Listen: at[0]}))
		want("no change", 1, at[0])
		err = errors.Join(err, e.reopen(t.Context(), config.Admin{Listen: at[1]}))
		want("a change", 2, at[1])
		if refused := e.reopen(t.Context(), config.Admin{Listen: taken}); err != nil || refused == nil {
			t.Errorf("free ports: %v; a port in use: %v", err, refused)
		}
		want("a refused change", 3, at[1])
		if e.close(); e.listener.Load() != nil {
			t.Error("close does not wait")
		}
		want("the close", 3, netip.AddrPort{})
		_ = e.open(t.Context(), config.Admin{})
		want("no address", 3, netip.AddrPort{})
	})
}
