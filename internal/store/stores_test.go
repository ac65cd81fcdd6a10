//go:build stores

package store_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/storetest"
	"github.com/vipd/vipd/test/testkit"
)

// azuriteKey is the key of the only account of azurite, which everybody knows.
const azuriteKey = "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=="

// TestRealStores tries the servers of others. Their programs are in the directories of PATH. Those
// that are not safe, or hold other hosts up, must be refused.
func TestRealStores(t *testing.T) {
	s3 := []string{"aws_access_key_id = vipd", "aws_secret_access_key = vipd-secret"}
	tests := []struct {
		name    string
		command string // PORT is for clients. DIR is empty
		url     string
		keys    []string
		refused string // what the error says
	}{
		{
			"azurite", "azurite-blob --silent --location DIR --blobHost 127.0.0.1 --blobPort PORT",
			"azure://devstoreaccount1/test?endpoint=http://127.0.0.1:PORT/devstoreaccount1",
			[]string{"azure_account_key = " + azuriteKey},
			"",
		},
		{
			"seaweedfs", "weed server -ip 127.0.0.1 -dir DIR -s3 -s3.port PORT -master.port PORT1 -volume.port PORT2 -filer.port PORT3 -s3.config FILE",
			"s3://test?endpoint=http://127.0.0.1:PORT", s3, "",
		},
		{
			"minio", "minio server --address 127.0.0.1:PORT DIR",
			"s3://test?endpoint=http://127.0.0.1:PORT", s3, "lets nobody write while an upload is stalled",
		},
		{
			"versitygw", "versitygw --access vipd --secret vipd-secret --port 127.0.0.1:PORT posix DIR",
			"s3://test?endpoint=http://127.0.0.1:PORT", s3, "",
		},
		{
			"rclone", "rclone serve s3 --addr 127.0.0.1:PORT --auth-key vipd,vipd-secret DIR",
			"s3://test?endpoint=http://127.0.0.1:PORT", s3, "cannot prevent split brain",
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			replace := strings.NewReplacer(append(ports(t), "DIR", t.TempDir(), "FILE", seaweedKeys(t))...)
			serve(t, strings.Fields(replace.Replace(test.command)))
			s := opened(t, replace.Replace(test.url), keyFile(t, test.keys...), nowhere)
			testkit.Eventually(t, "a container is there", func() bool {
				made, err := s.MakeContainer(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				return made
			})
			warm(t, s.Register("warm"))
			speed, err := s.Try(t.Context())
			t.Logf("%+v %v", speed, err)
			if test.refused == "" && err != nil || test.refused != "" && (err == nil || !strings.Contains(err.Error(), test.refused)) {
				t.Errorf("got %v, want %q", err, test.refused)
			}
			if test.refused == "" {
				storetest.Contract(t, s.Register("contract"))
			}
		})
	}
}

// warm waits until a write is as fast as usual: a server that has just started may take its time,
// and SeaweedFS does so for the second write.
func warm(t *testing.T, r store.Register) {
	t.Helper()
	is, err := r.Swap(t.Context(), "", []byte("first"))
	for start := time.Now(); err == nil; start = time.Now() {
		if is, err = r.Swap(t.Context(), is, []byte(start.String())); time.Since(start) < time.Second {
			break
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// ports returns free ports in the form that strings.NewReplacer needs, the longest name first.
func ports(t *testing.T) (pairs []string) {
	t.Helper()
	for _, name := range []string{"PORT1", "PORT2", "PORT3", "PORT"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		_, port, _ := net.SplitHostPort(l.Addr().String())
		pairs = append(pairs, name, port)
	}
	return pairs
}

func seaweedKeys(t *testing.T) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "s3.json")
	err := os.WriteFile(name, []byte(`{"identities": [{"name": "vipd", "actions": ["Admin"],
		"credentials": [{"accessKey": "vipd", "secretKey": "vipd-secret"}]}]}`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	return name
}

// serve runs a server until the test ends.
func serve(t *testing.T, command []string) {
	t.Helper()
	c := exec.Command(command[0], command[1:]...)
	c.Env = append(os.Environ(), "MINIO_ROOT_USER=vipd", "MINIO_ROOT_PASSWORD=vipd-secret")
	c.Dir = t.TempDir()
	log, err := os.Create(filepath.Join(c.Dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	c.Stdout, c.Stderr = log, log
	if err := c.Start(); err != nil {
		t.Fatalf("%v (`make verify STAGES=stores` installs it)", err)
	}
	t.Cleanup(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
		if t.Failed() {
			t.Log(testkit.Read(t, log.Name()))
		}
	})
}
