package group

import (
	"reflect"

	"github.com/hashicorp/raft"
)

// outcome returns a channel that receives the result of f, at the latest when ended is closed.
//
// At shutdown, hashicorp/raft abandons the futures in its queues, and nothing can interrupt a call of Error.
// Each future has a field for that purpose, which Raft sets only for its own use, and in a type that it does
// not export.
func outcome(f raft.Future, ended chan struct{}) <-chan error {
	if v := reflect.ValueOf(f); v.Kind() == reflect.Pointer {
		if field := v.Elem().FieldByName("ShutdownCh"); field.CanSet() && field.IsZero() {
			field.Set(reflect.ValueOf(ended))
		}
	}
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	return done
}
