package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/vipd/vipd/election/trust"
)

// loot is what the attacker has of the cluster: certificates that make no host a member.
type loot struct {
	Joiner  *trust.Credentials // of a host that got a certificate with a token and never joined; the token was revoked
	Removed *trust.Credentials // of a former member
	Members []string           // the ids of the members
}

// read reads the loot from a file.
func (l *loot) read(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, l)
}

// outsiders are attacks with such a certificate. No daemon may accept raft from the attacker, or
// obey an order.
func outsiders(l loot) []attack {
	return []attack{
		{
			name: "joiner", does: "a certificate for joining, its token revoked: raft, and all that members order", callers: 8,
			speak: l.orders(l.Joiner), outsider: true,
		},
		{name: "removed", does: "the same with the certificate of a member that was removed", callers: 8, speak: l.orders(l.Removed), outsider: true},
	}
}

// orders sends all orders of one member to another, in turn.
func (l loot) orders(as *trust.Credentials) speech {
	all := []speech{asOutsider(as, trust.Raft, "")}
	for path, body := range map[string]string{
		"/prepare": "{}", "/ready": "{}", "/lead": "{}", "/thaw": "{}", "/freeze": `{"by":"attacker"}`,
		"/rotate": `""`, "/token": `{"ttl":3600000000000,"uses":1}`, "/remove": `"vm2"`, "/handover": `{"target":"vm3"}`, "/report": "{}",
	} {
		all = append(all, asOutsider(as, trust.Members, request("POST", path, body)))
	}
	for _, id := range l.Members {
		for _, path := range []string{"/removed", "/leave"} {
			all = append(all, asOutsider(as, trust.Members, request("POST", path, `"`+id+`"`)))
		}
	}
	return either(all...)
}

// asOutsider connects with a certificate. If the daemon accepts the connection, asOutsider sends
// words.
func asOutsider(as *trust.Credentials, protocol, words string) speech {
	return func(ctx context.Context, c net.Conn) {
		conn, _, err := trust.TLS{Now: time.Now}.Client(ctx, c, protocol, trust.Keys{Member: as})
		if err != nil {
			return
		}
		caller, ok := c.(*counted)
		switch obeyed, err := isObeyed(conn, words); {
		case err != nil || !ok:
		case obeyed:
			caller.c.obeyed.Add(1)
		default:
			caller.c.refused.Add(1)
		}
	}
}

// isObeyed reports whether the daemon accepts the caller and obeys the order in words. With empty
// words only the first counts.
func isObeyed(conn net.Conn, words string) (bool, error) {
	if in, err := isWelcome(conn); !in || words == "" {
		return in, err
	}
	answer, err := ask(conn, words)
	if err != nil {
		return false, err
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK, nil
}

// isWelcome reads the answer of a daemon to the handshake (election/peerport/welcome.go), and reports
// whether the caller is accepted.
func isWelcome(conn net.Conn) (bool, error) {
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return false, err
	}
	var welcome struct{ Refused string }
	err := json.NewDecoder(io.LimitReader(conn, int64(size))).Decode(&welcome)
	return err == nil && welcome.Refused == "", err
}

func ask(conn net.Conn, words string) (*http.Response, error) {
	if _, err := io.WriteString(conn, words); err != nil {
		return nil, err
	}
	return http.ReadResponse(bufio.NewReader(conn), nil)
}
