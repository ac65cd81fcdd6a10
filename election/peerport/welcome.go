package peerport

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hint"
)

// This file defines the message with which a server accepts or rejects a client. The TLS handshake shows only that a
// certificate is the cluster's. The welcome message adds what TLS cannot say, such as that its owner was removed. Hosts
// of different releases exchange it, so every field is optional.

// protocolNumber stands for what the hosts say to each other. A release raises it if a later one may have to tell the two apart.
const protocolNumber = 1

// welcome is the first message on a connection. The server sends it after the
// handshake has identified the client.
type welcome struct {
	Protocol int `json:"protocol,omitempty"` // the server's [protocolNumber]; missing up to release 0.9.0

	Refused string `json:"refused,omitempty"` // why the client is rejected
	Removed bool   `json:"removed,omitempty"` // the client was removed from the cluster
	Away    bool   `json:"away,omitempty"`    // the server is not running the client's group
	Beats   bool   `json:"beats,omitempty"`   // the server supports [trust.Beats]

	// Process differs after each start of the server, so that the client can close its dead connections.
	Process string `json:"process,omitempty"`
	// Greeting is the result of [Config.Greet]. The client checks it before it sends Raft's requests, to detect a host
	// that was restored from a backup.
	Greeting string `json:"greeting,omitempty"`
}

// refusal converts a rejection by the server at address into an error.
func (w welcome) refusal(address string) *RefusedError {
	if w.Removed {
		return Refuse(cluster.ErrRemoved, address+" says that this host was removed from the cluster", hint.Of(cluster.ErrWasRemoved))
	}
	return Refuse(nil, fmt.Sprintf("%s refused the connection: %s", address, w.Refused), "")
}

const maxWelcome = 4 << 10 // bytes

// writeFrame writes a big-endian uint32 length followed by that much JSON.
func writeFrame(w io.Writer, value welcome) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	frame := binary.BigEndian.AppendUint32(nil, uint32(len(body))) //nolint:gosec // an error's text, less than maxWelcome
	_, err = w.Write(append(frame, body...))
	return err
}

// readFrame is the inverse of writeFrame. It checks the length before it allocates.
func readFrame(r io.Reader, value *welcome) error {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > maxWelcome {
		return errors.New("this is not vipd's protocol")
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return err
	}
	return json.Unmarshal(body, value)
}
