package storetest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"

	"github.com/vipd/vipd/internal/store"
)

// Memory is a register in memory. The zero Memory has no content. As in S3, equal contents have the
// same version.
type Memory struct {
	mu      sync.Mutex
	version store.Version
	content []byte
}

// Read implements [store.Register].
func (m *Memory) Read(ctx context.Context, unless store.Version) ([]byte, store.Version, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case ctx.Err() != nil:
		return nil, "", context.Cause(ctx)
	case m.version == "":
		return nil, "", store.ErrNone
	case m.version == unless:
		return nil, "", store.ErrUnchanged
	}
	return append([]byte(nil), m.content...), m.version, nil
}

// Swap implements [store.Register].
func (m *Memory) Swap(ctx context.Context, is store.Version, content []byte) (store.Version, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case m.version != is:
		return "", store.ErrConflict
	}
	m.version = store.Version(fmt.Sprintf("%x", sha256.Sum256(content)))
	m.content = append([]byte(nil), content...)
	return m.version, nil
}

// Delete deletes the content, as an operator might.
func (m *Memory) Delete() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.version = ""
	m.content = nil
}
