package journal

import (
	"encoding/binary"
	"encoding/json"
	"net"
	"strconv"
	"strings"
	"time"

	"go.uber.org/zap/zapcore"

	"github.com/vipd/vipd/internal/events"
)

// Socket is journald's native protocol socket
// (https://systemd.io/JOURNAL_NATIVE_PROTOCOL).
const Socket = "/run/systemd/journal/socket"

// journald sends entries to the socket of journald. Its methods are for one goroutine.
//
// go-systemd can send entries too. But its socket is not connected, and Linux does not wake a
// writer that waits for the full queue of another socket unless the two are connected
// (unix_dgram_sendmsg in net/unix/af_unix.c).
type journald struct {
	socket string
	conn   net.Conn // nil before the first entry, and after an error
}

// send may block while journald does not read. After an error the entry was not sent.
func (j *journald) send(entry []byte) error {
	if j.conn != nil {
		if _, err := j.conn.Write(entry); err == nil {
			return nil
		}
		j.close() // the socket may have been recreated
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: j.socket, Net: "unixgram"})
	if err != nil {
		return err
	}
	j.conn = conn
	_, err = conn.Write(entry)
	return err
}

func (j *journald) close() {
	if j.conn != nil {
		_ = j.conn.Close() // nothing is buffered here
		j.conn = nil
	}
}

// nativeEntry returns an entry for [Socket]. Each detail of the line becomes a field: term is
// VIPD_TERM.
func nativeEntry(e zapcore.Entry, text string, details []zapcore.Field) []byte {
	entry := appendField(nil, "MESSAGE", strings.TrimSuffix(text, "\n"))
	entry = appendField(entry, "PRIORITY", strconv.Itoa(priority(e.Level)))
	entry = appendField(entry, "SYSLOG_IDENTIFIER", "vipd")
	if kind := events.TypeOf(e.Message, details).Kind(); kind.ID != "" {
		entry = appendField(entry, "MESSAGE_ID", kind.ID)
	}
	for _, detail := range details {
		values := zapcore.NewMapObjectEncoder()
		detail.AddTo(values)
		for key, value := range values.Fields {
			entry = appendField(entry, fieldName(key), valueText(value))
		}
	}
	return entry
}

// appendField adds a field to an entry. A multi-line value is length-prefixed.
func appendField(entry []byte, name, value string) []byte {
	value = cut(value)
	if !strings.Contains(value, "\n") {
		return append(entry, name+"="+value+"\n"...)
	}
	entry = append(entry, name+"\n"...)
	entry = binary.LittleEndian.AppendUint64(entry, uint64(len(value)))
	return append(entry, value+"\n"...)
}

// fieldName converts a key to a journal field name, which has at most 64
// capitals, digits and underscores.
func fieldName(key string) string {
	name := []byte("VIPD_" + strings.ToUpper(key))
	for i, c := range name {
		if (c < 'A' || c > 'Z') && (c < '0' || c > '9') {
			name[i] = '_'
		}
	}
	return string(name[:min(len(name), 64)])
}

// valueText formats a value as the text format does.
func valueText(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case time.Duration:
		return v.String()
	case time.Time:
		return v.Format(timeLayout)
	}
	text, _ := json.Marshal(value) // the text form has the error, if there is one
	return string(text)
}
