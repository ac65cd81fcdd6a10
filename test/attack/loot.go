package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/lab"
)

// plunder gets the certificates for the attacker.
func (s *stage) plunder(ctx context.Context, binary string) error {
	var l loot
	var err error
	if l.Removed, err = s.formerMember(ctx, binary); err != nil {
		return fmt.Errorf("the certificate of a member that is removed: %w", err)
	}
	if l.Joiner, err = s.halfJoined(ctx); err != nil {
		return fmt.Errorf("the certificate of a host that does not join: %w", err)
	}
	for _, h := range s.Hosts {
		status, err := control.GetStatus.Call(ctx, control.NewClient(socketOf(h), "vipd"))
		if err != nil {
			return err
		}
		l.Members = append(l.Members, status.Node.ID)
	}
	text, err := json.Marshal(l)
	if err != nil {
		return err
	}
	s.loot, err = s.attacker.WriteFile("loot.json", string(text), 0o600)
	return err
}

// formerMember lets another host join, removes the host, and returns the credentials from its disk.
func (s *stage) formerMember(ctx context.Context, binary string) (*trust.Credentials, error) {
	h, err := s.Guest("former", formerAddress)
	if err != nil {
		return nil, err
	}
	d, err := h.StartVipd(lab.VipdConfig{Binary: binary, Detect: detect})
	if err != nil {
		return nil, err
	}
	if err := h.Join(ctx, s.Hosts[0]); err != nil {
		return nil, err
	}
	if err := lab.WaitFor(waitLimit, func() (bool, error) { // until the host has the certificate of a member
		status, err := control.GetStatus.Call(ctx, control.NewClient(socketOf(h), "vipd"))
		return time.Until(status.Trust.Ends) > 100*24*time.Hour, err
	}); err != nil {
		return nil, err
	}
	if err := lab.WaitFor(waitLimit, func() (bool, error) { // on a busy machine elections are to be expected
		err := control.PostRemove.Call(ctx, control.NewClient(socketOf(s.Hosts[0]), "vipd"), control.Removal{Node: h.Name})
		if err != nil && control.ErrorOf(err).Code == control.CodeNoLeader {
			return false, nil
		}
		return true, err
	}); err != nil {
		return nil, err
	}
	if err := d.Stop(); err != nil {
		return nil, err
	}
	return credentialsIn(filepath.Join(h.Dir, "vipd"))
}

func credentialsIn(dir string) (*trust.Credentials, error) {
	disk, err := datadir.Open(dir, zap.NewNop())
	if err != nil {
		return nil, err
	}
	defer disk.Close()
	text, err := disk.Get([]byte("vipd/identity"))
	if err != nil {
		return nil, err
	}
	var identity struct{ Credentials *trust.Credentials }
	err = json.Unmarshal(text, &identity)
	return identity.Credentials, err
}

// halfJoined gets a certificate for the attacker's host with a token, and then revokes the token.
func (s *stage) halfJoined(ctx context.Context) (*trust.Credentials, error) {
	first := s.Hosts[0]
	daemon := control.NewClient(socketOf(first), "vipd")
	token, err := control.PostTokenCreate.Call(ctx, daemon, control.TokenUse{TTL: control.Millis(time.Hour), Uses: 1})
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	text, err := s.attacker.Run(ctx, self, enrolWord, netip.AddrPortFrom(first.Address, peersPort).String(), token.Text)
	if err != nil {
		return nil, err
	}
	var c trust.Credentials
	return &c, errors.Join(json.Unmarshal([]byte(text), &c), control.PostTokenRevoke.Call(ctx, daemon, control.RevokeArguments{ID: token.ID}))
}

// enrolWord as the first argument makes this program get a certificate with a token.
const enrolWord = "enrol"

// beJoiner gets a certificate from a member, and prints the certificate with its key.
func beJoiner(ctx context.Context, address, token string, stdout, stderr io.Writer) int {
	c, err := enrol(ctx, address, token)
	if err == nil {
		err = json.NewEncoder(stdout).Encode(c)
	}
	if err != nil {
		fmt.Fprintln(stderr, "attack:", err)
		return 1
	}
	return 0
}

func enrol(ctx context.Context, address, text string) (*trust.Credentials, error) {
	token, err := trust.ParseToken(text)
	if err != nil {
		return nil, err
	}
	key, err := trust.NewRequest()
	if err != nil {
		return nil, err
	}
	public, err := key.Public()
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(application{ID: random(8), Name: "vm9", Key: public, TokenID: token.ID, Secret: []byte(token.Secret)})
	if err != nil {
		return nil, err
	}
	var d net.Dialer
	plain, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer plain.Close()
	conn, _, err := trust.TLS{Now: time.Now}.Client(ctx, plain, trust.Join, trust.Keys{Root: token.Authority})
	if err != nil {
		return nil, err
	}
	return certified(conn, key, string(body))
}

// certified sends the application in body, and reads the certificate.
func certified(conn net.Conn, key trust.Request, body string) (*trust.Credentials, error) {
	if _, err := isWelcome(conn); err != nil {
		return nil, err
	}
	answer, err := ask(conn, request("POST", "/enrol", body))
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	var given struct{ Certificate trust.Certificate }
	if err := json.NewDecoder(answer.Body).Decode(&given); err != nil {
		return nil, err
	}
	return key.Credentials(given.Certificate)
}
