package dirty

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

func TestFenceIsGivenUpAfterAConfirmation(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent, s.unreleased = true, []Identity{s.vm1.identity()}
		s.vm2.finds("", marked(), "vm1 silent")
		g, result := s.vm2.in(""), make(chan error, 1)
		g.cfg.Fence = func(ctx context.Context, _ Order) error { // a dead device
			wait.Sleep(ctx, time.Minute)
			return errDown
		}
		go func() { result <- g.Fence(s.t.Context(), Order{Host: s.vm1.identity()}) }()
		if time.Sleep(10 * time.Second); len(result) > 0 {
			t.Fatalf("the fence has ended without proof: %v", <-result)
		}
		if _, err := s.vm3.in("").Confirm(s.t.Context(), "vm1"); err != nil {
			t.Fatal(err)
		}
		confirmed := time.Now()
		if err := <-result; !errors.Is(err, ErrProved) || time.Since(confirmed) > time.Second || len(s.fences) > 0 {
			t.Errorf("got %v after %v, and the calls %q", err, time.Since(confirmed), s.fences)
		}
		s.vm2.finds("", marked(), "")
	})
}
