package lab

import (
	"encoding/binary"
	"net/netip"
)

// Offsets in a probe: Ethernet (RFC 894), IPv4 without options (RFC 791), ICMP echo (RFC 792), then
// the payload. The payload is the number of the prober, so that a prober ignores the answers to
// other probers, and the tick.
const (
	atIP      = 14
	atICMP    = atIP + 20
	atPayload = atICMP + 8
	frameSize = atPayload + 16

	etherTypeIPv4 = 0x0800
	protocolICMP  = 1
	echoReply     = 0
	echoRequest   = 8
)

// probe is an ICMP echo request for the floating address, in a frame for one host. The same probe
// is sent again and again.
type probe [frameSize]byte

// newProbe writes the constant part of the frame.
func newProbe(from, to [6]byte, source, floating netip.Addr, prober uint64) *probe {
	p := new(probe)
	copy(p[0:], to[:])
	copy(p[6:], from[:])
	binary.BigEndian.PutUint16(p[12:], etherTypeIPv4)
	p[atIP] = 0x45
	binary.BigEndian.PutUint16(p[atIP+2:], frameSize-atIP)
	p[atIP+8] = 64
	p[atIP+9] = protocolICMP
	copy(p[atIP+12:], source.AsSlice())
	copy(p[atIP+16:], floating.AsSlice())
	binary.BigEndian.PutUint16(p[atIP+10:], checksum(p[atIP:atICMP]))
	p[atICMP] = echoRequest
	binary.BigEndian.PutUint64(p[atPayload:], prober)
	return p
}

// at sets the tick of the probe, and returns the frame.
func (p *probe) at(tick uint64) []byte {
	binary.BigEndian.PutUint16(p[atICMP+6:], uint16(tick))
	binary.BigEndian.PutUint64(p[atPayload+8:], tick)
	p[atICMP+2], p[atICMP+3] = 0, 0
	binary.BigEndian.PutUint16(p[atICMP+2:], checksum(p[atICMP:]))
	return p[:]
}

// answer is what an echo reply says.
type answer struct {
	ttl  byte // of the host that has made the answer
	tick uint64
}

// parseAnswer reads a received frame. ok is false if the frame is not an answer to this prober.
func parseAnswer(frame []byte, floating netip.Addr, prober uint64) (a answer, ok bool) {
	if len(frame) < frameSize || binary.BigEndian.Uint16(frame[12:]) != etherTypeIPv4 || frame[atIP] != 0x45 ||
		frame[atIP+9] != protocolICMP || frame[atICMP] != echoReply {
		return answer{}, false
	}
	if source, _ := netip.AddrFromSlice(frame[atIP+12 : atIP+16]); source != floating {
		return answer{}, false
	}
	if binary.BigEndian.Uint64(frame[atPayload:]) != prober {
		return answer{}, false
	}
	return answer{
		ttl:  frame[atIP+8],
		tick: binary.BigEndian.Uint64(frame[atPayload+8:]),
	}, true
}

// checksum returns the Internet checksum (RFC 1071) of an even number of bytes.
func checksum(b []byte) uint16 {
	var sum uint32
	for i := 0; i+1 < len(b); i += 2 {
		sum += uint32(binary.BigEndian.Uint16(b[i:]))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}
