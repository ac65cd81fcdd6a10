package server

import (
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/google/renameio/v2"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
)

// Directory is a server's data directory. It has a subdirectory for each
// cluster, with the hash of the cluster's token and one file per register.
type Directory string

// Cluster summarizes a cluster's data on the server.
type Cluster struct {
	Name      string    `json:"name"`
	Registers int       `json:"registers"`
	Written   time.Time `json:"written,omitzero"` // time of the last write to a register; zero if there is none
}

const (
	tokenFile = "token"
	maxName   = 64 // characters
)

// isName reports whether text is a valid cluster or register name, and thus
// safe as a file name.
func isName(text string) bool {
	return len(text) <= maxName && regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]*$`).MatchString(text)
}

func (d Directory) folders() string { return filepath.Join(string(d), "clusters") }

func (d Directory) cluster(name string) string { return filepath.Join(d.folders(), name) }

// Admit creates a token for a cluster, which replaces any earlier one and works
// immediately. The server stores only a hash, so the token cannot be retrieved
// later.
func (d Directory) Admit(cluster string) (store.Token, error) {
	if !isName(cluster) {
		return store.Token{}, hint.New(fmt.Sprintf("%q can't be the name of a cluster", cluster),
			fmt.Sprintf("use up to %d letters, digits, hyphens and underscores", maxName))
	}
	pin, err := d.pin()
	if err != nil {
		return store.Token{}, err
	}
	if err := d.makeDir(d.folders()); err != nil {
		return store.Token{}, err
	}
	if err := d.makeDir(d.cluster(cluster)); err != nil {
		return store.Token{}, err
	}
	t := store.NewToken(pin)
	sum := t.Hash()
	return t, d.writeFile(filepath.Join(d.cluster(cluster), tokenFile), []byte(hex.EncodeToString(sum[:])))
}

// Expel deletes all of a cluster's data, including any witness.
func (d Directory) Expel(cluster string) error {
	if err := d.checkFormat(); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(d.cluster(cluster), tokenFile)); !isName(cluster) || err != nil {
		return hint.New(fmt.Sprintf("there is no cluster %q here", cluster), "vipd witness token list")
	}
	return os.RemoveAll(d.cluster(cluster))
}

// Clusters lists the clusters by name.
func (d Directory) Clusters() ([]Cluster, error) {
	if err := d.checkFormat(); err != nil {
		return nil, err
	}
	folders, err := os.ReadDir(d.folders())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var found []Cluster
	for _, folder := range folders {
		files, err := os.ReadDir(d.cluster(folder.Name()))
		if err != nil {
			return nil, err
		}
		c := Cluster{Name: folder.Name()}
		for _, file := range files {
			info, err := file.Info()
			if err != nil || !isRegister(file.Name()) {
				continue // just replaced, or not a register
			}
			c.Registers++
			if info.ModTime().After(c.Written) {
				c.Written = info.ModTime()
			}
		}
		found = append(found, c)
	}
	return found, err
}

// admits reports whether secret matches the cluster's token.
func (d Directory) admits(cluster, secret string) bool {
	var t store.Token
	n, err := hex.Decode(t.Secret[:], []byte(secret[:min(len(secret), 2*len(t.Secret))]))
	if err != nil || n != len(t.Secret) || len(secret) != 2*n || !isName(cluster) {
		return false
	}
	want, err := os.ReadFile(filepath.Join(d.cluster(cluster), tokenFile))
	sum := t.Hash()
	return err == nil && subtle.ConstantTimeCompare(want, []byte(hex.EncodeToString(sum[:]))) == 1
}

// writeFile atomically writes a file owned by the directory's owner. Operators
// create tokens as root, but the server need not run as root.
func (d Directory) writeFile(file string, content []byte) error {
	part, err := renameio.TempFile(filepath.Dir(file), file)
	if err != nil {
		return err
	}
	defer part.Cleanup() //nolint:errcheck // it fails only to remove a temporary file
	_, err = part.Write(content)
	if err := errors.Join(err, d.chown(part.Name())); err != nil {
		return err
	}
	return errors.Join(part.CloseAtomicallyReplace(), syncDir(filepath.Dir(file)))
}

// syncDir makes a directory's entries durable (fsync(2)).
func syncDir(name string) error {
	folder, err := os.Open(name) //nolint:gosec // isName has seen the name
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}

// makeDir creates a directory, or completes an interrupted creation.
func (d Directory) makeDir(name string) error {
	if err := os.Mkdir(name, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return errors.Join(d.chown(name), syncDir(filepath.Dir(name)))
}

// chown changes a file's owner to the directory's.
func (d Directory) chown(name string) error {
	info, err := os.Stat(string(d))
	if err != nil {
		return err
	}
	owner, _ := info.Sys().(*syscall.Stat_t)
	return os.Chown(name, int(owner.Uid), int(owner.Gid))
}

const (
	registerSuffix = ".register"
	uploadSuffix   = ".upload" // an incomplete upload
)

func isRegister(file string) bool { return strings.HasSuffix(file, registerSuffix) }

// lock excludes other servers from the directory until the file is closed,
// since each would order writes on its own.
func (d Directory) lock() (*os.File, error) {
	file, err := os.OpenFile(filepath.Join(string(d), "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(hint.New(fmt.Sprintf("another server uses %s", string(d)), "systemctl status vipd-witness"), file.Close())
	}
	return file, nil
}

// sweep removes an earlier server's incomplete uploads and syncs its last
// changes, which clients may read from now on.
func (d Directory) sweep() error {
	uploads, err := filepath.Glob(filepath.Join(d.cluster("*"), "*"+uploadSuffix))
	for _, upload := range uploads {
		err = errors.Join(err, os.Remove(upload))
	}
	clusters, wrong := filepath.Glob(d.cluster("*"))
	for _, cluster := range clusters {
		err = errors.Join(err, syncDir(cluster))
	}
	return errors.Join(err, wrong)
}
