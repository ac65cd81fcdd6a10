package heartbeat

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/vipd/vipd/election/lease"
)

// This file encodes the messages on a connection for batched heartbeats. Hosts of different releases exchange them, so
// the format must not change. A bound is the longest failure detection timeout that the sender may use; the responder's
// promise must cover it.

// A frame is a big-endian uint16 length followed by that many bytes. The
// client's first frame is its address. After that, heartbeat frames and
// response frames alternate. A heartbeat is the length of the group name, the
// name and the term. A response is a status byte and the responder's term.
// Responses are in the order of the heartbeats.
//
// A heartbeat named boundName has the sender's bound in place of the term, for all later heartbeats on the connection. It
// is answered like that of an unknown group.
const (
	headerSize = 2
	termSize   = 8
	answerSize = 1 + termSize
)

// boundName is the name of no group.
const boundName = "\x00bound"

// Response statuses.
const (
	statusNone = iota // the group is unknown here, or its Raft refused to respond
	statusRejected
	statusSuccess
)

// beginFrame resets buffer to a placeholder for the frame length.
func beginFrame(buffer []byte) []byte { return append(buffer[:0], 0, 0) }

// endFrame fills in the frame length.
func endFrame(frame []byte) []byte {
	binary.BigEndian.PutUint16(frame, uint16(len(frame)-headerSize)) //nolint:gosec // 200 groups with the longest names fit
	return frame
}

// appendHeartbeat adds the heartbeat of a group to a frame.
func appendHeartbeat(out []byte, group string, term uint64) []byte {
	out = append(append(out, byte(len(group))), group...) //nolint:gosec // see Join
	return binary.BigEndian.AppendUint64(out, term)
}

// nextHeartbeat returns the first heartbeat in frame, which must not be empty, and the rest of frame.
func nextHeartbeat(frame []byte) (group []byte, term uint64, rest []byte, err error) {
	size := 1 + int(frame[0])
	if len(frame) < size+termSize {
		return nil, 0, nil, fmt.Errorf("a heartbeat of %d bytes", len(frame))
	}
	return frame[1:size], binary.BigEndian.Uint64(frame[size:]), frame[size+termSize:], nil
}

// appendAnswer adds a response to a frame. Any error becomes statusNone, so that it cannot pass for an acknowledgement.
func appendAnswer(out []byte, a lease.Answer, err error) []byte {
	kind := byte(statusRejected)
	switch {
	case err != nil:
		kind = statusNone
	case a.Success:
		kind = statusSuccess
	}
	return binary.BigEndian.AppendUint64(append(out, kind), a.Term)
}

// parseAnswer decodes the first response in frame. It returns false if the peer
// did not answer that heartbeat.
func parseAnswer(frame []byte) (lease.Answer, bool) {
	return lease.Answer{Term: binary.BigEndian.Uint64(frame[1:]), Success: frame[0] == statusSuccess}, frame[0] != statusNone
}

// frame is a reusable read buffer.
type frame struct {
	head [headerSize]byte
	body []byte
}

// read returns the next frame, which is valid until the next call.
func (f *frame) read(from io.Reader) ([]byte, error) {
	if _, err := io.ReadFull(from, f.head[:]); err != nil {
		return nil, err
	}
	if size := int(binary.BigEndian.Uint16(f.head[:])); cap(f.body) < size {
		f.body = make([]byte, size)
	} else {
		f.body = f.body[:size]
	}
	_, err := io.ReadFull(from, f.body)
	return f.body, err
}
