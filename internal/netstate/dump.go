package netstate

import (
	"cmp"
	"encoding/binary"
	"errors"
	"iter"
	"sync"
	"syscall"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// This file reads the kernel's links, addresses, routes, neighbours and qdiscs. Unlike package netlink, it lets
// the kernel filter them, and decodes only what vipd uses: a host may have hundreds of interfaces and a million routes.

// query is a request for a dump.
type query struct {
	kind       int
	header     []byte // the fixed part; each message of the response begins with one of the same size
	attributes []*nl.RtAttr
}

// list returns what decode accepts of a dump, see [Complete].
func list[T any, K comparable](q query, key func(T) K, decode func(header, attributes []byte) (T, bool)) ([]T, error) {
	return Complete(key, func() (found []T, err error) {
		err = q.each(func(header, attributes []byte) bool {
			if item, ok := decode(header, attributes); ok {
				found = append(found, item)
			}
			return true
		})
		return found, err
	})
}

// dumpAttempts limits the dumps for one call of [Complete].
const dumpAttempts = 5

// Complete repeats a dump that a concurrent change has interrupted. On a busy host, each attempt may be. An interrupted
// dump can only repeat or skip an object where the change has shifted the end of a batch, so Complete then returns
// the objects of all attempts, the latest for each key. Each of those has existed during the call.
func Complete[T any, K comparable](key func(T) K, dump func() ([]T, error)) (merged []T, err error) {
	places := make(map[K]int)
	for range dumpAttempts {
		found, err := dump()
		if !errors.Is(err, netlink.ErrDumpInterrupted) {
			return found, err
		}
		for _, object := range found {
			if i, seen := places[key(object)]; seen {
				merged[i] = object
			} else {
				places[key(object)] = len(merged)
				merged = append(merged, object)
			}
		}
	}
	return merged, nil
}

// readBuffer has room for the most that the kernel puts into one read.
type readBuffer [32 << 10]byte

// buffers saves garbage: with many groups, each change of an address causes a dump for each.
var buffers sync.Pool //nolint:gochecknoglobals // has no state that a caller could see

// each passes the messages of a dump to take, until that returns false. Their memory is reused.
func (q query) each(take func(header, attributes []byte) bool) error {
	socket, err := q.send()
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	var interrupted error
	buffer, reused := buffers.Get().(*readBuffer)
	if !reused {
		buffer = new(readBuffer)
	}
	defer buffers.Put(buffer)
	for {
		messages, err := receive(socket, buffer[:])
		if err != nil {
			return err
		}
		for _, m := range messages {
			if m.Header.Flags&unix.NLM_F_DUMP_INTR != 0 {
				interrupted = netlink.ErrDumpInterrupted
			}
			switch size := len(q.header); {
			case m.Header.Type == unix.NLMSG_DONE, m.Header.Type == unix.NLMSG_ERROR:
				return cmp.Or(failure(m), interrupted)
			case len(m.Data) >= size && !take(m.Data[:size], m.Data[size:]):
				return nil
			}
		}
	}
}

// send opens a socket and sends the request. The kernel applies its filters only with strict checking, which it lacks
// before Linux 4.20. A witness runs there too, so callers apply the filters again.
func (q query) send() (socket int, err error) {
	if socket, err = Open(unix.NETLINK_ROUTE); err != nil {
		return -1, err
	}
	request := nl.NewNetlinkRequest(q.kind, unix.NLM_F_DUMP)
	request.AddRawData(q.header)
	for _, a := range q.attributes {
		request.AddRawData(a.Serialize())
	}
	err = unix.SetsockoptInt(socket, unix.SOL_NETLINK, unix.NETLINK_GET_STRICT_CHK, 1)
	if err == nil || errors.Is(err, unix.ENOPROTOOPT) {
		_, err = unix.Write(socket, request.Serialize())
	}
	if err != nil {
		return -1, errors.Join(err, unix.Close(socket))
	}
	return socket, nil
}

func receive(socket int, buffer []byte) ([]syscall.NetlinkMessage, error) {
	for {
		n, err := unix.Read(socket, buffer)
		if err == nil {
			return syscall.ParseNetlinkMessage(buffer[:n])
		}
		if !errors.Is(err, unix.EINTR) {
			return nil, err
		}
	}
}

// attributes iterates over the types and values of netlink attributes.
func attributes(data []byte) iter.Seq2[uint16, []byte] {
	return func(yield func(uint16, []byte) bool) {
		for len(data) >= unix.SizeofNlAttr {
			size := int(binary.NativeEndian.Uint16(data))
			kind := binary.NativeEndian.Uint16(data[2:])
			if size < unix.SizeofNlAttr || size > len(data) || !yield(kind&nl.NLA_TYPE_MASK, data[unix.SizeofNlAttr:size]) {
				return
			}
			data = data[min(len(data), (size+unix.NLA_ALIGNTO-1)&^(unix.NLA_ALIGNTO-1)):]
		}
	}
}

// Attribute returns the value of a nested netlink attribute; nil if there is none.
func Attribute(data []byte, path ...uint16) []byte {
	if len(path) == 0 {
		return data
	}
	for kind, value := range attributes(data) {
		if kind == path[0] {
			return Attribute(value, path[1:]...)
		}
	}
	return nil
}

// number decodes a number in the byte order of this machine; 0 if data is too short.
func number(data []byte) uint32 {
	if len(data) < 4 {
		return 0
	}
	return binary.NativeEndian.Uint32(data)
}
