package store

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/vipd/vipd/internal/hint"
)

// keys are the credentials for a store, by their names in the credentials file.
type keys map[string]string

// keyNames lists the valid names in a credentials file. While a witness is
// being moved, the file holds the keys of two stores.
func keyNames() []string {
	return []string{
		"azure_account_key", "azure_sas", "azure_client_id", "aws_access_key_id", "aws_secret_access_key", "aws_session_token", "token",
	}
}

// groupOtherBits are the permission bits for group and others.
const groupOtherBits = 0o077

// readKeys reads a credentials file with lines such as
//
//	aws_access_key_id = AKIAIOSFODNN7EXAMPLE
//
// It may also be an AWS credentials file, of which the only profile or
// `[default]` is used. The file must be accessible to its owner only.
func readKeys(file string) (keys, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, hint.Add(fmt.Errorf("read the credentials of the store: %w", err), "write the keys into that file, or take witness.credentials_file out")
	}
	if info.Mode().Perm()&groupOtherBits != 0 {
		return nil, hint.New(fmt.Sprintf("%s has mode %04o, so others can read the credentials of the store",
			file, info.Mode().Perm()),
			"chmod 600 "+hint.Quote(file))
	}
	text, err := os.ReadFile(file)
	if err == nil {
		text, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), text)
	}
	if err != nil {
		return nil, hint.Add(fmt.Errorf("read the credentials of the store: %w", err), "the user that runs vipd must own that file")
	}
	k := keys{}
	lines := parseLines(string(text))
	hasDefault := slices.ContainsFunc(lines, func(l keyLine) bool { return l.profile == "default" && l.name == "aws_access_key_id" })
	for _, l := range lines {
		known := slices.Contains(keyNames(), l.name)
		otherProfile := hasDefault && l.profile != "default" && l.profile != ""
		switch {
		case isAWSSetting(l.name), otherProfile && (!known || strings.HasPrefix(l.name, "aws_")):
		case !known || l.value == "":
			return nil, hint.New(fmt.Sprintf("line %d of %s is not understood", l.number, file),
				"each line is NAME = VALUE, and NAME is one of "+strings.Join(keyNames(), ", "))
		case k[l.name] != "":
			return nil, hint.New(fmt.Sprintf("line %d of %s has %s again", l.number, file, l.name),
				"write each key once; of several profiles of AWS, vipd uses [default]")
		default:
			k[l.name] = l.value
		}
	}
	return k, k.check(file)
}

// keyLine is a line of a credentials file that is neither a comment nor the heading of a profile.
type keyLine struct {
	number               int
	profile, name, value string
}

func parseLines(text string) (lines []keyLine) {
	profile := ""
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case line[0] == '[':
			profile = strings.Trim(line, "[] ")
		default:
			name, value, _ := strings.Cut(line, "=")
			lines = append(lines, keyLine{i + 1, profile, strings.TrimSpace(name), strings.TrimSpace(value)})
		}
	}
	return lines
}

// isAWSSetting reports whether name is one that tools for AWS write beside the keys, and that vipd does not need.
func isAWSSetting(name string) bool {
	return slices.Contains([]string{
		"region", "output", "cli_pager", "aws_account_id", "aws_security_token", "aws_expiration", "expiration", "x_security_token_expires", "x_principal_arn",
	}, name)
}

// CheckFile validates a credentials file for any kind of store. An empty name
// means that there is no file.
func CheckFile(file string) error {
	if file == "" {
		return nil
	}
	_, err := readKeys(file)
	return err
}

// check validates the keys from a file.
func (k keys) check(file string) error {
	if _, err := base64.StdEncoding.DecodeString(k["azure_account_key"]); err != nil {
		return hint.New("azure_account_key in "+file+" is not whole", "copy key1 as `az storage account keys list` shows it")
	}
	if text, ok := k["token"]; ok {
		if _, err := ParseToken(text); err != nil {
			return hint.Add(fmt.Errorf("%s: %w", file, err), "copy the whole token, or make another one")
		}
	}
	if (k["aws_access_key_id"] == "") != (k["aws_secret_access_key"] == "") {
		return hint.New(file+" has only half of a key", "write both aws_access_key_id and aws_secret_access_key")
	}
	return nil
}

// keyring supplies the credentials for one store. It rereads the operator's
// file on each use, and falls back to the machine's cloud identity if the file
// has no key for this kind of store.
type keyring struct {
	file     string   // "" for none
	names    []string // the keys that this kind of store can use
	provider provider

	mu       sync.Mutex
	lastRead keys      // used while the file is unreadable, until the store rejects them
	identity *identity // nil until it is needed
}

// newKeyring returns a keyring. It validates the file, if there is one.
func newKeyring(file string, names []string, p provider) (*keyring, error) {
	r := &keyring{file: file, names: names, provider: p}
	_, err := r.read()
	return r, err
}

// read returns the keys in the operator's file.
func (r *keyring) read() (keys, error) {
	if r.file == "" {
		return nil, nil
	}
	k, err := readKeys(r.file)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.lastRead = k
	} else if r.lastRead == nil {
		return nil, err
	}
	return r.lastRead, nil
}

// fileWithKey returns the name of the operator's file if it has a key for the store, else "".
func (r *keyring) fileWithKey() string {
	if k, _ := r.read(); r.suffices(k) { // newKeyring has validated the file
		return r.file
	}
	return ""
}

func (r *keyring) suffices(k keys) bool {
	return slices.ContainsFunc(r.names, func(name string) bool { return k[name] != "" })
}

// keys returns the credentials for a request.
func (r *keyring) keys(ctx context.Context) (keys, error) {
	k, err := r.read()
	if err != nil || r.suffices(k) {
		return k, err
	}
	if r.provider.fetch == nil {
		return nil, hint.New(r.file+" has no "+r.names[0], r.provider.advice)
	}
	r.mu.Lock()
	if r.identity == nil || r.identity.clientID != k["azure_client_id"] {
		r.identity = &identity{provider: r.provider, clientID: k["azure_client_id"]}
	}
	identity := r.identity
	r.mu.Unlock()
	return identity.keys(ctx)
}

// noteRefusal records that the store has refused the credentials.
func (r *keyring) noteRefusal() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastRead = nil
	if r.identity != nil {
		r.identity.noteRefusal()
	}
}
