package raftio

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// scanner scans MessagePack values
// (https://github.com/msgpack/msgpack/blob/master/spec.md) without decoding
// them. It only checks that they are complete and not too numerous.
type scanner struct {
	in     *bufio.Reader
	seen   *bytes.Buffer // all bytes that were read
	values int
}

// CheckValue returns an error unless value is a complete MessagePack value, with no
// more elements or nesting than Raft writes.
func CheckValue(value []byte) error {
	s := &scanner{in: bufio.NewReader(bytes.NewReader(value)), seen: new(bytes.Buffer)}
	if err := s.value(0); !errors.Is(err, io.EOF) {
		return err
	}
	return io.ErrUnexpectedEOF
}

// command scans a request, whose sender must be caller, the ID in the client's
// certificate. It only accepts what Raft writes, a fixmap with fixstr keys.
// With any other encoding, Raft's decoder might read a different ID than this
// check does.
func (s *scanner) command(caller string, stamped bool) error {
	fields, err := s.number(1)
	if err != nil {
		return err
	}
	if fields&0xf0 != 0x80 {
		return errNoCommand
	}
	named := false
	for range fields & 0x0f {
		key, err := s.text()
		if err != nil {
			return err
		}
		if key != "ID" {
			if err := s.value(1); err != nil {
				return err
			}
			continue
		}
		id, err := s.text()
		if err != nil {
			return err
		}
		if stamped && len(id) > StampSize {
			id = id[StampSize:]
		}
		named = id == caller
		if !named {
			return fmt.Errorf("member %s calls as %q", caller, id)
		}
	}
	if !named {
		return errNoCommand
	}
	return nil
}

var errNoCommand = errors.New("this is not a Raft request")

// text reads a fixstr, a string of less than 32 bytes.
func (s *scanner) text() (string, error) {
	kind, err := s.number(1)
	if err != nil {
		return "", err
	}
	if kind&0xe0 != 0xa0 {
		return "", errNoCommand
	}
	if err := s.skip(kind & 0x1f); err != nil {
		return "", err
	}
	return string(s.seen.Bytes()[s.seen.Len()-int(kind&0x1f):]), nil
}

// Raft sends up to 64 entries per request, with 13 values each, and nests less
// deeply than this.
const (
	maxValues = 4096
	maxDepth  = 16
)

func (s *scanner) value(depth int) error {
	s.values++
	if s.values > maxValues || depth > maxDepth {
		return fmt.Errorf("a message has more than %d values, or more than %d levels of nesting", maxValues, maxDepth)
	}
	kind, err := s.number(1)
	switch {
	case err != nil:
		return err
	case kind <= 0x7f, kind >= 0xe0: // positive or negative fixint
		return nil
	case kind <= 0x8f: // fixmap
		return s.list(2*(kind&0x0f), depth)
	case kind <= 0x9f: // fixarray
		return s.list(kind&0x0f, depth)
	case kind <= 0xbf: // fixstr
		return s.skip(kind & 0x1f)
	case kind <= 0xc3: // nil, false, true
		return nil
	}
	return s.long(kind, depth)
}

// long scans the rest of a value that is not of a fix type.
func (s *scanner) long(kind int64, depth int) error {
	switch kind {
	case 0xcc, 0xd0: // numbers
		return s.skip(1)
	case 0xcd, 0xd1:
		return s.skip(2)
	case 0xca, 0xce, 0xd2:
		return s.skip(4)
	case 0xcb, 0xcf, 0xd3:
		return s.skip(8)
	case 0xd4, 0xd5, 0xd6, 0xd7, 0xd8: // fixext: 1 to 16 bytes of some type
		return s.skip(1 + 1<<(kind-0xd4))
	}
	width := map[int64]int{0xc5: 2, 0xc6: 4, 0xc8: 2, 0xc9: 4, 0xda: 2, 0xdb: 4, 0xdc: 2, 0xdd: 4, 0xde: 2, 0xdf: 4}[kind]
	n, err := s.number(max(1, width))
	switch {
	case err != nil:
		return err
	case kind >= 0xde:
		return s.list(2*n, depth)
	case kind >= 0xdc:
		return s.list(n, depth)
	case kind >= 0xc7 && kind <= 0xc9: // ext: bytes of some type
		return s.skip(1 + n)
	}
	return s.skip(n)
}

func (s *scanner) list(n int64, depth int) error {
	for range n {
		if err := s.value(depth + 1); err != nil {
			return err
		}
	}
	return nil
}

// number reads a big-endian number of up to four bytes.
func (s *scanner) number(width int) (n int64, err error) {
	for range width {
		b, err := s.in.ReadByte()
		if err != nil {
			return 0, err
		}
		s.seen.WriteByte(b)
		n = n<<8 | int64(b)
	}
	return n, nil
}

func (s *scanner) skip(n int64) error {
	_, err := io.CopyN(s.seen, s.in, n)
	return err
}
