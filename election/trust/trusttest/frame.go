package trusttest

import (
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"io"
	"net"
)

// maxFrame is the maximum size of a frame's JSON body in bytes.
const maxFrame = 4 << 10

// write sends one frame: the length as a big-endian uint32, and that many bytes of JSON.
func write(conn net.Conn, p hello) error {
	body, err := json.Marshal(p)
	if err != nil {
		return err
	}
	frame := binary.BigEndian.AppendUint32(nil, uint32(len(body))) //nolint:gosec // names and fingerprints, less than maxFrame
	_, err = conn.Write(append(frame, body...))
	return err
}

func read(conn net.Conn, p *hello) error {
	var head [4]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > maxFrame {
		return tls.RecordHeaderError{Conn: conn, RecordHeader: [5]byte(append(head[:], 0))}
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(conn, body); err != nil {
		return err
	}
	return json.Unmarshal(body, p)
}
