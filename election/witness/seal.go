package witness

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"

	"github.com/hashicorp/raft"
)

// This file encrypts the witness's object with AES-GCM. The object has the cluster's log, including its secrets, and
// lies in a store that others may be able to read or write. Without the key, they can neither learn those nor forge a
// vote. They can still delete the object or put an earlier version back, which change.go looks for.

// KeySize is the size of the key of an object in bytes (AES-256).
const KeySize = 32

// NewKey generates the key for a new object.
func NewKey() []byte {
	key := make([]byte, KeySize)
	_, _ = rand.Read(key) // never fails, see crypto/rand
	return key
}

var errForged = errors.New("the object is not what a member has written")

// seal encrypts the object. The witness's ID is authenticated too, so that
// another cluster's object cannot be mistaken for this one. A random nonce
// makes each result unique, which matters because a store may derive versions
// from the content.
func (o *object) seal(id raft.ServerID, key []byte) ([]byte, error) {
	plain, err := o.encode()
	if err != nil {
		return nil, err
	}
	aead, err := sealer(key)
	if err != nil {
		return nil, err
	}
	return aead.Seal(nil, nil, plain, []byte(id)), nil //nolint:gosec // aead draws the nonce itself
}

// unseal decrypts and decodes an object.
func unseal(sealed []byte, id raft.ServerID, key []byte) (*object, error) {
	aead, err := sealer(key)
	if err != nil {
		return nil, err
	}
	plain, err := aead.Open(nil, nil, sealed, []byte(id))
	if err != nil {
		return nil, errForged
	}
	return decode(plain)
}

// sealer returns the cipher for a key. It prepends a random nonce to each result.
func sealer(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
