package rpc

import (
	"context"
	"fmt"
	"net"
	"os"
	"testing"
)

// Operators compare what hosts say, and one silence must not look like two kinds of trouble.
func TestASilentHostIsReportedInOneWay(t *testing.T) {
	for _, cause := range []error{
		os.ErrDeadlineExceeded,
		context.DeadlineExceeded,
		fmt.Errorf("read: %w", context.DeadlineExceeded),
		&net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded},
	} {
		if got, want := (&UnreachableError{address: "10.11.12.4:7600", err: cause}).Error(), "cannot reach 10.11.12.4:7600: i/o timeout"; got != want {
			t.Errorf("%#v: %s, want %s", cause, got, want)
		}
	}
}
