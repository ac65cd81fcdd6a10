package doctor

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/vipd/vipd/internal/config"
)

// monitoring checks that vipd responds on admin.listen. It cannot tell who else
// can reach it.
func monitoring(ctx context.Context, h *Host) ([]Finding, error) {
	admin := h.cfg.Admin
	at := admin.Listen
	switch {
	case !at.IsValid():
		return nil, errNotApplicable
	case h.statusErr != nil:
		return nil, errors.New("vipd does not run, so it does not answer monitoring either")
	}
	if err := askAdmin(ctx, admin); err != nil {
		return []Finding{{
			What: fmt.Sprintf("vipd does not answer monitoring on %s: %v", at, err), Why: "problems on this host raise no specific alert",
			Remedy: "set admin.listen to an address of this host (`ip -brief address`) and a free port (`ss -ltnp`), then `systemctl restart " +
				config.Unit(h.cfg.Name) + "`",
		}}, nil
	}
	secure := ""
	switch {
	case at.Addr().IsLoopback(), admin.TLS.ClientCA != "":
		return nil, nil
	case admin.TLS.Certificate == "":
		secure = " without TLS"
	}
	return nil, fmt.Errorf("vipd answers on %s%s, and it is unknown who can connect there: allow only the monitoring system", at, secure)
}

// askAdmin returns an error unless vipd responds on the admin endpoint.
func askAdmin(ctx context.Context, admin config.Admin) error {
	if err := admin.TLS.Check(); err != nil {
		return err
	}
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", admin.Listen.String())
	if err != nil {
		return errors.Unwrap(err) // without the address
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(connectTimeout)); err != nil {
		return err
	}
	if admin.TLS.Certificate != "" {
		secure := tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // the certificate may be for a name only
		if err := secure.HandshakeContext(ctx); err != nil {
			return errors.New("another program has the port")
		}
		if admin.TLS.ClientCA != "" {
			return nil // this process has no client certificate
		}
		conn = secure
	}
	if _, err := io.WriteString(conn, "GET /healthz HTTP/1.0\r\n\r\n"); err != nil {
		return err
	}
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return errors.New("another program has the port")
	}
	defer answer.Body.Close()
	if text, err := io.ReadAll(io.LimitReader(answer.Body, 100)); err != nil || string(text) != "running\n" {
		return errors.New("another program has the port")
	}
	return nil
}
