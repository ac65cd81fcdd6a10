package witness

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/store/storetest"
	"github.com/vipd/vipd/test/compat"
)

func TestAnObjectOfAReleaseIsWrittenBackAsItWasButForItsFormat(t *testing.T) {
	f := compat.Extract(t, compat.SecondRelease)
	st := f.State(t)
	for _, w := range []cluster.Witness{st.Witness, st.Witness.For(st.Groups[0].ID)} {
		aead, err := sealer(w.Key)
		if err != nil {
			t.Fatal(err)
		}
		plain, err := aead.Open(nil, nil, f.Object(t, w), []byte(w.ID))
		if err != nil {
			t.Fatal(err)
		}
		o, err := unseal(f.Object(t, w), raft.ServerID(w.ID), w.Key)
		if err != nil {
			t.Fatal(err)
		}
		if index, _ := o.last(); index == 0 || len(o.configuration().Servers) != 3 {
			t.Errorf("%s has the last index %d and the members %v", w.URL, index, o.configuration())
		}
		want := append(bytes.TrimSuffix(plain, []byte("}")), `,"Format":1}`...)
		if got, err := o.encode(); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is written as\n%s, %v; want\n%s", w.URL, got, err, want)
		}
	}
}

func TestAnObjectOfANewerFormatIsRefusedAndLeftAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key, register := NewKey(), new(storetest.Memory)
		aead, err := sealer(key)
		if err != nil {
			t.Fatal(err)
		}
		newer := aead.Seal(nil, nil, []byte(`{"Count":"of another type","Format":2}`), []byte(id))
		version, err := register.Swap(t.Context(), "", newer)
		if err != nil {
			t.Fatal(err)
		}
		v := New(Config{ID: id, Key: key, Register: register, Self: self, Detect: detect, Now: now, Log: zap.NewNop()})
		_, writing := v.perform(t.Context(), []*change{{apply: func(*object) bool { return true }}})
		for _, err := range []error{writing, Check(t.Context(), register, id, key)} {
			if err == nil || !strings.Contains(err.Error(), "has format 2") {
				t.Errorf("got %v, want a refusal of format 2", err)
			}
		}
		if _, after, _ := register.Read(t.Context(), ""); after != version {
			t.Error("the object was replaced")
		}
	})
}
