package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// database is a connection to PostgreSQL on the VIP, with as much of its protocol as the client needs: no password,
// and simple queries ("Frontend/Backend Protocol" in its manual).
type database struct {
	net.Conn
	in *bufio.Reader
}

func connect(from *lab.Host) (db *database, err error) {
	var conn net.Conn
	if err := from.Within(func() (err error) {
		conn, err = net.DialTimeout("tcp", netip.AddrPortFrom(floating, 5432).String(), 300*time.Millisecond)
		return err
	}); err != nil {
		return nil, err
	}
	db = &database{conn, bufio.NewReader(conn)}
	if _, err := db.exchange("", "\x00\x03\x00\x00user\x00postgres\x00\x00"); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// query returns the first column of the result, once the transaction is committed.
func (db *database) query(sql string) ([]string, error) { return db.exchange("Q", sql+"\x00") }

// exchange sends a message, and reads until the server is ready for the next.
func (db *database) exchange(kind, body string) (column []string, err error) {
	_ = db.SetDeadline(time.Now().Add(3 * time.Second))
	if _, err := db.Write(append(binary.BigEndian.AppendUint32([]byte(kind), uint32(4+len(body))), body...)); err != nil {
		return nil, err
	}
	for {
		var head [5]byte
		if _, err := io.ReadFull(db.in, head[:]); err != nil {
			return nil, err
		}
		message := make([]byte, binary.BigEndian.Uint32(head[1:])-4)
		if _, err := io.ReadFull(db.in, message); err != nil {
			return nil, err
		}
		switch head[0] {
		case 'D':
			column = append(column, string(message[6:])) // after the number of columns and the length
		case 'E':
			return nil, errors.New(strings.ReplaceAll(string(message), "\x00", " "))
		case 'Z':
			return column, nil
		}
	}
}

// writer is a client that commits numbered rows, one after the other. It uses no number twice.
type writer struct {
	from *lab.Host

	mu           sync.Mutex
	acknowledged []int
	last         time.Time     // of the last acknowledgement
	longest      time.Duration // between two, since takePause
}

// run writes until ctx ends.
func (w *writer) run(ctx context.Context) {
	for n := 0; ctx.Err() == nil; lab.Pause(ctx, 50*time.Millisecond) {
		db, err := connect(w.from)
		if err != nil {
			continue
		}
		for ; err == nil && ctx.Err() == nil; lab.Pause(ctx, 5*time.Millisecond) {
			n++
			if _, err = db.query(fmt.Sprintf("INSERT INTO numbers VALUES (%d)", n)); err == nil {
				w.acknowledge(n)
			}
		}
		_ = db.Close()
	}
}

func (w *writer) acknowledge(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.last.IsZero() {
		w.longest = max(w.longest, time.Since(w.last))
	}
	w.acknowledged, w.last = append(w.acknowledged, n), time.Now()
}

// rows returns the acknowledged rows.
func (w *writer) rows() []int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acknowledged)
}

// takePause returns the longest time without a commit since its last call.
func (w *writer) takePause() (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	longest, w.longest = w.longest, 0
	return longest
}

// progresses waits for some more commits.
func (w *writer) progresses(ctx context.Context) error {
	want := len(w.rows()) + 100
	return eventually(ctx, 2*time.Minute, func() error {
		if got := len(w.rows()); got < want {
			return fmt.Errorf("the client has committed %d rows, and gets no further", got)
		}
		return nil
	})
}

// lost returns the acknowledged rows that the database lacks.
func (w *writer) lost() ([]int, error) {
	rows := w.rows()
	found, err := ask(w.from, "SELECT n FROM numbers")
	stored := make(map[string]bool)
	for _, n := range found {
		stored[n] = true
	}
	return slices.DeleteFunc(rows, func(n int) bool { return stored[strconv.Itoa(n)] }), err
}

// ask runs one query over a new connection.
func ask(from *lab.Host, sql string) ([]string, error) {
	db, err := connect(from)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	return db.query(sql)
}
