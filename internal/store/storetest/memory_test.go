package storetest_test

import (
	"errors"
	"testing"

	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/storetest"
)

func TestMemoryIsARegister(t *testing.T) { storetest.Contract(t, new(storetest.Memory)) }

func TestAWriteToADeletedRegisterIsRefused(t *testing.T) {
	m := new(storetest.Memory)
	v, err := m.Swap(t.Context(), "", []byte("one"))
	if err != nil {
		t.Fatal(err)
	}
	m.Delete()
	if _, err := m.Swap(t.Context(), v, []byte("two")); !errors.Is(err, store.ErrConflict) {
		t.Errorf("got %v, want ErrConflict", err)
	}
	if _, err := m.Swap(t.Context(), "", []byte("three")); err != nil {
		t.Errorf("creating the register again: %v", err)
	}
}
