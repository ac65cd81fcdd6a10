package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
)

// maxSecret is the maximum size of the secret file, in bytes.
const maxSecret = 4 << 10

// Secret returns the contents of cluster.secret_file with white space trimmed:
// at least [trust.MinSecret] bytes, from a file of at most 4096 bytes. It
// rereads the file on every call, since an operator may replace it while vipd
// runs, and so may block on disk I/O. The error never contains the secret.
func (c *Config) Secret() ([]byte, error) {
	secret, err := readSecret(c.Formation.SecretFile)
	if err != nil {
		return nil, fmt.Errorf("cluster.secret_file: %w", err)
	}
	return secret, nil
}

func readSecret(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxSecret+1))
	if err != nil {
		return nil, err
	}
	secret := bytes.TrimSpace(text)
	switch {
	case len(text) > maxSecret:
		return nil, fmt.Errorf("%s holds more than %d bytes", quote(path), maxSecret)
	case len(secret) < trust.MinSecret:
		return nil, fmt.Errorf("%s holds %d bytes, and a secure secret needs at least %d", quote(path), len(secret), trust.MinSecret)
	}
	return secret, nil
}

// checkSecret rejects a file that contains no valid secret, or is not private
// to vipd's user.
func (c permissionChecker) checkSecret(v value, path string) {
	how := "`openssl rand -hex 32 >" + hint.Quote(path) + " && chmod 600 " + hint.Quote(path) + "`; the same file on all hosts"
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		c.refuse(v, how, "%s does not exist", quote(path))
		return
	case err != nil:
		c.refuse(v, "every directory in the path must be accessible", "%s cannot be accessed: %v", quote(path), errors.Unwrap(err))
		return
	case !info.Mode().IsRegular():
		c.refuse(v, how, "%s is not a file", quote(path))
		return
	}
	c.checkSecretAccess(v, path, info.Sys().(*syscall.Stat_t))
	c.file(v, path)
	if _, err := readSecret(path); err != nil && !errors.Is(err, fs.ErrPermission) { // already reported
		c.refuse(v, how, "%v", err)
	}
}

// checkSecretAccess rejects a secret file that other users can read, or that vipd
// cannot.
func (c permissionChecker) checkSecretAccess(v value, path string, stat *syscall.Stat_t) {
	const owners = 0o600
	switch {
	case stat.Mode&0o7777&^owners != 0:
		c.reported[path] = true // one report per file is enough
		c.refuse(v, "`chmod 600 "+hint.Quote(path)+"`; if others may have read it, make a new one",
			"%s has mode %04o, but only vipd may read it", quote(path), stat.Mode&0o7777)
	case stat.Uid == 0 && c.uid != 0:
		c.refuse(v, "chown "+userName(c.uid)+" "+hint.Quote(path), "%s belongs to root, and vipd runs as %s", quote(path), userName(c.uid))
	}
}
