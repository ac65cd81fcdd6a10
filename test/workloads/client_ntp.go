package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
)

// The parts of an NTP packet that a simple client needs (RFC 5905, section 7.3).
const (
	ntpLength   = 48
	ntpOrigin   = 24 // the offset of the timestamp in which the server returns the client's
	ntpTransmit = 40 // the offset of the sender's timestamp

	ntpRequest    = 4<<3 | 3 // version 4, mode "client"
	ntpModeServer = 4
	ntpAlarm      = 3 // the leap indicator of a server that is not synchronized
)

// ntpClient asks for the time, and accepts only an answer by which a client would set its clock.
type ntpClient struct{ socket }

func connectNTP(ctx context.Context, to endpoint) (client, error) {
	s, err := to.dial(ctx, "udp")
	return ntpClient{s}, err
}

func (c ntpClient) ask(ctx context.Context, _ bool) error {
	defer c.obey(ctx)()
	request := make([]byte, ntpLength)
	request[0] = ntpRequest
	rand.Read(request[ntpTransmit:]) // never fails, see its documentation
	answer, err := c.exchangeDatagram(request)
	if err != nil {
		return err
	}
	if len(answer) < ntpLength || !bytes.HasPrefix(answer[ntpOrigin:], request[ntpTransmit:]) {
		return fmt.Errorf("%x does not answer the request", answer)
	}
	leap := answer[0] >> 6
	mode := answer[0] & 7
	stratum := answer[1]
	if mode != ntpModeServer || leap == ntpAlarm || stratum == 0 {
		return fmt.Errorf("the answer has mode %d, leap indicator %d and stratum %d", mode, leap, stratum)
	}
	return nil
}
