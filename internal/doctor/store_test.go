package doctor

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/store"
)

// Otherwise the disk of this host would be blamed.
func TestAStoreThatHangsIsNamedBeforeTheCheckRunsOutOfTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Host{cfg: &config.Config{Witness: config.Witness{URL: "vipd://w/shop"}}, tryStore: func(ctx context.Context, _ config.Witness) (store.Speed, error) {
			<-ctx.Done()
			return store.Speed{}, ctx.Err()
		}}
		found, err := withInspections(check{"witness", witnessStore}).runWithTimeout(t.Context(), checkTimeout, h)
		if err != nil || len(found) != 1 || !strings.Contains(found[0].What, "vipd://w/shop") {
			t.Errorf("got %+v, %v", found, err)
		}
		time.Sleep(checkTimeout)
	})
}
