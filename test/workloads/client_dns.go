package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"

	"golang.org/x/net/dns/dnsmessage"
)

// The record that the name servers have.
const (
	recordName    = "www.lab.test"
	recordAddress = "192.0.2.80"
)

// dnsClient asks over UDP, or over TCP if its connection is to last.
type dnsClient struct {
	socket
	tcp bool
}

func connectDNS(ctx context.Context, to endpoint) (client, error) {
	network := "udp"
	if to.lasting {
		network = "tcp"
	}
	s, err := to.dial(ctx, network)
	return dnsClient{socket: s, tcp: to.lasting}, err
}

func (c dnsClient) ask(ctx context.Context, _ bool) error {
	defer c.obey(ctx)()
	question := dnsmessage.Question{
		Name:  dnsmessage.MustNewName(recordName + "."),
		Type:  dnsmessage.TypeA,
		Class: dnsmessage.ClassINET,
	}
	query := dnsmessage.Message{
		Questions: []dnsmessage.Question{question},
		ID:        uint16(rand.Uint32()),
	}
	packet, err := query.Pack()
	if err != nil {
		return err
	}
	if packet, err = c.exchange(packet); err != nil {
		return err
	}
	var answer dnsmessage.Message
	if err := answer.Unpack(packet); err != nil {
		return err
	}
	if answer.ID != query.ID || len(answer.Answers) != 1 {
		return fmt.Errorf("the answer is %v, with %d records", answer.RCode, len(answer.Answers))
	}
	record, ok := answer.Answers[0].Body.(*dnsmessage.AResource)
	if !ok || netip.AddrFrom4(record.A).String() != recordAddress {
		return fmt.Errorf("the answer is %v", answer.Answers[0].Body)
	}
	return nil
}

func (c dnsClient) exchange(query []byte) ([]byte, error) {
	if !c.tcp {
		return c.exchangeDatagram(query)
	}
	length := binary.BigEndian.AppendUint16(nil, uint16(len(query))) // precedes each message
	if _, err := c.Write(append(length, query...)); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(c.in, length); err != nil {
		return nil, err
	}
	answer := make([]byte, binary.BigEndian.Uint16(length))
	_, err := io.ReadFull(c.in, answer)
	return answer, err
}
