package election

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/maintenance"
	"github.com/vipd/vipd/election/member"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/pki"
	"github.com/vipd/vipd/election/recovery"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// founder starts a host and makes it the only member of a cluster.
func founder(t *testing.T) *host {
	t.Helper()
	h := newHost(t, newNetwork(), 1, defaultDetect)
	h.dir = testkit.MemoryDir(t)
	h.start()
	if _, err := h.node.Joiner.Init(t.Context()); err != nil {
		t.Fatal(err)
	}
	await(t, "it holds the lease", func() bool { return h.node.Lease().Held })
	return h
}

// FuzzMembersAPI sends any body to any path, or any bytes at all, to a member that leads. The
// member answers each request in order and goes on holding. Nothing gets into the replicated state
// that the state does not survive.
func FuzzMembersAPI(f *testing.F) {
	tier.CI(f)
	paths := []string{
		rpc.ClusterCall.Path, member.JoinCall.Path, member.RemoveCall.Path, member.LeaveCall.Path, pki.TokenCall.Path, pki.RevokeCall.Path, pki.RotateCall.Path,
		switchover.HandOverCall.Path, switchover.PrepareCall.Path, switchover.InheritCall.Path,
		maintenance.FreezeCall.Path, maintenance.ThawCall.Path, switchover.ReadyCall.Path,
		fitness.ReportCall.Path, rpc.LeadCall.Path, member.RemovedCall.Path,
	}
	joiner := `{"id":"2","name":"vm2","address":"10.11.12.5:7600","version":"1"}`
	for i := range paths {
		for _, body := range []string{
			`{}`, `null`, `"vm1"`, `"vm2"`, `[]`, ``, `{"id":1}`, joiner, `{"target":"vm2","reason":"\u001b[2J"}`,
			`{"by":"vm1","time":"0000-01-01T00:00:00Z"}`, "{\"name\":\"\xff\"}", strings.Repeat("[", 10_001),
		} {
			f.Add(uint8(i), []byte(body))
		}
	}
	for _, request := range []string{
		"GET / HTTP/1.1\r\n\r\n", "POST /join HTTP/1.1\r\nHost: x\r\nContent-Length: 9223372036854775807\r\n\r\n{",
		"POST /report HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\n{",
		"POST /../join HTTP/1.0\r\n\r\n",
	} {
		f.Add(uint8(255), []byte(request))
	}
	f.Fuzz(func(t *testing.T, which uint8, body []byte) {
		request := body
		if int(which) < len(paths) {
			request = append(fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: %d\r\n\r\n", paths[which], len(body)), body...)
		}
		bubble(t, func(t *testing.T) {
			h := founder(t)
			before, began := stateSize(t, h), time.Now()
			h.answersTo(t, request)
			if took := time.Since(began); took > time.Minute {
				t.Errorf("it hung up after %s", took)
			}
			if size := stateSize(t, h); size > before+12*len(body)+1000 {
				t.Errorf("%d bytes became a state of %d", len(body), size)
			} else {
				worthReading(t, h.node.group.Machine.State())
			}
			if !h.node.Lease().Held {
				t.Error("it does not hold any more")
			}
			haltAll(t, []*host{h})
		})
	})
}

// answersTo sends a request to h and checks the answers.
func (h *host) answersTo(t *testing.T, request []byte) {
	t.Helper()
	conn, err := h.node.peers.AsMember().Dial(t.Context(), h.cfg.Address.String())
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		_, _ = conn.Write(request)
		time.Sleep(2 * peerport.HandshakeTimeout)
		// The deadline ends the wait for an answer that does not come.
		_ = conn.SetReadDeadline(time.Now().Add(group.CommitTimeout))
	}()
	defer conn.Close()
	r := bufio.NewReader(conn)
	for {
		response, err := http.ReadResponse(r, nil)
		if err != nil {
			return
		}
		body, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if err != nil || len(body) > rpc.MaxBody {
			t.Errorf("an answer of %d bytes: %v", len(body), err)
		}
		if s := response.StatusCode; (s == http.StatusOK || s == http.StatusConflict) && !json.Valid(body) {
			t.Errorf("status %d, and no JSON: %q", s, body)
		} else if s >= http.StatusInternalServerError && s != http.StatusNotImplemented && s != http.StatusHTTPVersionNotSupported {
			t.Errorf("status %d: %q", s, body)
		}
	}
}

// stateSize returns how many bytes the replicated state of a host has.
func stateSize(t *testing.T, h *host) int {
	t.Helper()
	text, err := json.Marshal(h.node.group.Machine.State())
	if err != nil {
		t.Fatal(err)
	}
	return len(text)
}

// worthReading checks that the members in s can be told apart and shown.
func worthReading(t *testing.T, s cluster.State) {
	t.Helper()
	for _, m := range s.Members {
		if m.ID == "" || m.Name == "" || !utf8.ValidString(m.Name) ||
			strings.ContainsFunc(m.Name+m.Address+m.ID+m.Version, func(r rune) bool { return r < ' ' || r == 0x7f }) {
			t.Errorf("a member %q called %q at %q", m.ID, m.Name, m.Address)
		}
		if _, err := rpc.WithPort(m.Address); err != nil {
			t.Errorf("a member at %q", m.Address)
		}
	}
}

// FuzzStored opens the disk of a member after another value was written under a key of that disk.
func FuzzStored(f *testing.F) {
	tier.CI(f)
	keys := []string{identityKey, lease.VoteKey, "CurrentTerm", "the last entry"}
	entry := []byte("\x86\xa5Index\x3e\xa4Term\x02\xa4Type\x00\xa4Data\xc4\x02{}\xaaExtensions\xc0\xaaAppendedAt\xc0")
	for i := range keys {
		for _, value := range [][]byte{
			[]byte(`{"id":"x","machine":"m"}`),
			[]byte(`{"id":"x","machine":"m","cluster":"c","detect":500000000}`),
			[]byte(`{"term":3,"candidate":"YQ=="}`),
			{0, 0, 0, 0, 0, 0, 0, 3},
			bytes.Repeat([]byte{0xff}, 8),
			{0},
			{},
			[]byte("null"),
			[]byte("{}"),
			entry,
		} {
			f.Add(uint8(i), value)
		}
	}
	dir := testkit.MemoryDir(f)
	path := filepath.Join(dir, dbName)
	image := imageOfMember(f, dir)
	f.Fuzz(func(t *testing.T, which uint8, value []byte) {
		key := keys[int(which)%len(keys)]
		lay(t, dir, image)
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		err = db.Update(func(tx *bbolt.Tx) error {
			if key == "the last entry" {
				return tx.Bucket([]byte("logs")).Put([]byte{0, 0, 0, 0, 0, 0, 0, 62}, value)
			}
			return tx.Bucket([]byte("conf")).Put([]byte(key), value)
		})
		if err := errors.Join(err, db.Close()); err != nil {
			t.Fatal(err)
		}
		startedOn(t, dir)
	})
}

// lay makes a directory hold raft.db and nothing else.
func lay(t *testing.T, dir string, image []byte) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(filepath.Join(dir, snapshotsName)), os.WriteFile(filepath.Join(dir, dbName), image, 0o600)); err != nil {
		t.Fatal(err)
	}
}

// imageOfMember returns the file of the only member of a cluster.
func imageOfMember(f *testing.F, dir string) []byte {
	f.Helper()
	d, err := datadir.Open(dir, zap.NewNop())
	if err != nil {
		f.Fatal(err)
	}
	authority, err := trust.NewAuthority("c", time.Now())
	if err != nil {
		f.Fatal(err)
	}
	credentials, err := trust.Issue(authority, "c", "x", time.Now())
	if err != nil {
		f.Fatal(err)
	}
	s := &datadir.Store{Disk: d}
	entries := []*raft.Log{
		{
			Index: 1, Term: 1, Type: raft.LogConfiguration,
			Data: raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "x", Address: "10.11.12.4:7600"}}}),
		},
		{Index: 2, Term: 2, Data: []byte(`{"found":{"cluster":"c","detect":500000000}}`)},
	}
	for i := range uint64(60) { // more than one page
		entries = append(entries, &raft.Log{Index: 3 + i, Term: 2, Data: []byte(`{"intent":{"term":2,"reason":"asked for by an operator"}}`)})
	}
	path := filepath.Join(dir, dbName)
	image, err := []byte(nil), errors.Join(
		s.SetIdentity(datadir.Identity{ID: "x", Machine: "m", Cluster: "c", Detect: defaultDetect, Credentials: credentials}),
		votes(s, 2, "10.11.12.4:7600"),
		s.SetUint64([]byte("CurrentTerm"), 2),
		s.StoreLogs(entries),
		s.Close(),
	)
	if err == nil {
		image, err = os.ReadFile(path)
	}
	if err != nil {
		f.Fatal(err)
	}
	return image
}

// startedOn starts a member on a directory. Either the start is refused with a hint; or the member
// runs, elects itself if it is the only member, and ends in good order. startedOn reports whether
// the member came to lead. Then it checks whether the member could be recovered.
func startedOn(t *testing.T, dir string) (led bool) {
	t.Helper()
	before := allocated()
	bubble(t, func(t *testing.T) {
		h := newHost(t, newNetwork(), 1, defaultDetect)
		h.cfg.Listener = h.net.listen(h.cfg.Address.String())
		if h.usesDisk(dir, func() (err error) { h.node, err = Open(h.cfg); return err }) {
			if h.node.identity.Get().ID == "" {
				t.Error("a member without an id")
			}
			time.Sleep(4 * defaultDetect)
			led = h.node.Status().Leading
			if err := h.node.Close(); err != nil {
				t.Error(err)
			}
		}
		var r *recovery.Recovery
		if h.usesDisk(dir, func() (err error) { r, err = OpenRecovery(h.cfg, nil); return err }) {
			if r.Cluster == "" || r.Self.ID == "" {
				t.Errorf("%+v could be recovered", r)
			}
			if err := r.Close(); err != nil {
				t.Error(err)
			}
		}
	})
	if took := allocated() - before; took > 64<<20 {
		t.Errorf("it took %d bytes of memory", took)
	}
	return led
}

// usesDisk opens a directory and calls use. A refusal must say what to do.
func (h *host) usesDisk(dir string, use func() error) bool {
	h.t.Helper()
	d, err := datadir.Open(dir, zap.NewNop())
	if err == nil {
		h.cfg.Disk = d
		err = use()
	}
	if err == nil {
		return true
	}
	if hint.Of(err) == "" {
		h.t.Errorf("no hint: %v", err)
	}
	if !utf8.ValidString(err.Error()) || len(err.Error()) > 2000 {
		h.t.Errorf("an error of %d bytes: %q", len(err.Error()), err)
	}
	return false
}

// FuzzDataDir changes some bytes of raft.db and corrects the checksums, as an attacker with write
// access would.
func FuzzDataDir(f *testing.F) {
	tier.CI(f)
	dir := testkit.MemoryDir(f)
	image := imageOfMember(f, dir)
	f.Add([]byte{})
	for p := range byte(len(image) / 4096) {
		f.Add([]byte{p, 0, 8, 1, p, 0, 10, 255})
		f.Add([]byte{p, 0, 16, 255, p, 0, 20, 255, p, 0, 24, 255})
		f.Add([]byte{p, 15, 250, 1, p, 0, 12, 1})
	}
	f.Fuzz(func(t *testing.T, changes []byte) {
		b := slices.Clone(image)
		for c := range slices.Chunk(changes, 4) { // page, offset in the page, value
			if len(c) == 4 {
				b[(int(c[0])*4096+int(c[1])%16*256+int(c[2]))%len(b)] = c[3]
			}
		}
		for p := range heads {
			sealed(pageOf(b, p))
		}
		lay(t, dir, b)
		if !startedOn(t, dir) && len(changes) == 0 {
			t.Error("it does not lead, though nothing was changed")
		}
	})
}

// FuzzSnapshot opens a directory whose only snapshot has any metadata and any content.
func FuzzSnapshot(f *testing.F) {
	dir := testkit.MemoryDir(f)
	meta := `{"Version":1,"ID":"2-9-1","Index":9,"Term":2,"Peers":"","Configuration":{"Servers":[{"Suffrage":0,` +
		`"ID":"x","Address":"10.11.12.4:7600"}]},"ConfigurationIndex":1,"Size":15,"CRC":"CRC"}`
	for _, m := range []string{
		meta, strings.Replace(meta, `"Index":9`, `"Index":18446744073709551615`, 1),
		strings.Replace(meta, `"Version":1`, `"Version":7`, 1), strings.Replace(meta, `"ID":"x"`, `"ID":""`, 1),
		strings.Replace(meta, `"CRC":"CRC"`, `"CRC":""`, 1), `{}`, `null`, ``,
	} {
		f.Add([]byte(m), []byte(`{"cluster":"c"}`))
		f.Add([]byte(m), []byte(`{"cluster":`))
	}
	image := imageOfMember(f, dir)
	f.Fuzz(func(t *testing.T, meta, content []byte) {
		crc := crc64.New(crc64.MakeTable(crc64.ECMA))
		_, _ = crc.Write(content)
		sum, err := json.Marshal(crc.Sum(nil))
		snapshot := filepath.Join(dir, snapshotsName, "2-9-1")
		lay(t, dir, image)
		err = errors.Join(err,
			os.MkdirAll(snapshot, 0o700),
			os.WriteFile(filepath.Join(snapshot, "meta.json"), bytes.Replace(meta, []byte(`"CRC"`+`:"CRC"`), append([]byte(`"CRC":`), sum...), 1), 0o600),
			os.WriteFile(filepath.Join(snapshot, "state.bin"), content, 0o600))
		if err != nil {
			t.Fatal(err)
		}
		startedOn(t, dir)
	})
}
