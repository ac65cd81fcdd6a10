package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// remedies holds the hints for one store's errors.
type remedies struct {
	missing     string // the bucket, container or cluster does not exist
	keys        string // authentication failed
	expired     string // the session token has expired; "" to use the hint for authentication
	permissions string // authorization failed
	trust       string // the store's certificate is not trusted
}

// azureRemedies returns the hints for a container. file holds its key, or is ""
// if the VM's managed identity is used.
func azureRemedies(account, container, file string) remedies {
	firewall := ", and let this host through the firewall of account " + account
	access := "give the identity the role \"Storage Blob Data Contributor\" on container " + container + " (that takes up to ten minutes)" + firewall
	if file != "" {
		access = "compare the key in " + file + " with `az storage account keys list --account-name " + account + "`" + firewall
	}
	return remedies{
		missing: fmt.Sprintf("make the container: az storage container create --account-name %s --name %s", account, container),
		keys:    access, permissions: access,
	}
}

func s3Remedies(bucket, region, file string) remedies {
	r := remedies{
		missing:     fmt.Sprintf("make the bucket: aws s3 mb s3://%s --region %s", bucket, region),
		keys:        "compare the key in " + file + " with the one that the store has given out",
		permissions: "allow s3:GetObject, s3:PutObject and s3:DeleteObject on arn:aws:s3:::" + bucket + "/*, and s3:ListBucket on arn:aws:s3:::" + bucket,
	}
	if file == "" {
		r.keys = "check the role of this virtual machine"
	} else {
		r.expired = "write new keys with their aws_session_token into " + file + "; vipd reads it at each request"
	}
	return r
}

// maxSkew is the tolerated clock skew. Stores reject requests that are 15
// minutes old.
const maxSkew = 5 * time.Minute

// refusal converts a response that is neither a success nor a conflict into an
// error.
func (s *Store) refusal(a answer) error {
	text := fmt.Sprintf("the store answers with status %d %s", a.status, a.code)
	if a.code == "" {
		text = fmt.Sprintf("the store answers with status %d %s", a.status, http.StatusText(a.status))
	}
	if isTransient(a.status) || a.code == "RequestTimeout" {
		return hint.Explain(errTransient, text, "the store is failing or overloaded; if that lasts, check the status page of the store")
	}
	return hint.New(text, s.remedy(a))
}

// errTransient is the cause of a failure that is unrelated to the request.
var errTransient = errors.New("transient error of the store")

func isTransient(status int) bool {
	lasts := status == http.StatusNotImplemented || status == http.StatusInsufficientStorage
	return (status >= 500 && !lasts) || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}

func (s *Store) remedy(a answer) string {
	if off := a.skew(); off != 0 && (a.code == "RequestTimeTooSkewed" || a.code == "AuthenticationFailed") {
		return fmt.Sprintf("the clock of this host is %v off: set it, and keep it right with chrony or systemd-timesyncd", off.Abs().Round(time.Second))
	}
	if advice := s.sasRemedy(); advice != "" && a.status == http.StatusForbidden {
		return advice
	}
	if region := a.header.Get("X-Amz-Bucket-Region"); region != "" && a.status < 403 {
		return "the bucket is in another region: write region=" + region
	}
	switch a.code {
	case "NoSuchBucket", "ContainerNotFound", "NoSuchCluster":
		return s.remedies.missing
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "AuthenticationFailed", "InvalidToken":
		return s.remedies.keys
	case "ExpiredToken", "TokenRefreshRequired":
		return cmp.Or(s.remedies.expired, s.remedies.keys)
	case "KeyBasedAuthenticationNotPermitted":
		return "this account takes no keys: use the identity of the virtual machine, without witness.credentials_file"
	case "TooManyRegisters":
		return "too many witnesses of this cluster were replaced: on the machine of the store, " +
			"run `vipd witness token revoke` and `create`, and then add the witness again"
	case "LeaseIdMissing":
		return "somebody has a lease on the blob: az storage blob lease break"
	}
	switch {
	case a.status == http.StatusUnauthorized || a.status == http.StatusForbidden:
		return s.remedies.permissions
	case a.status == http.StatusNotImplemented:
		return "the store lacks conditional writes: upgrade it, or take another store; /usr/share/doc/vipd/docs/witness.md lists some"
	case a.status == http.StatusRequestEntityTooLarge:
		return fmt.Sprintf("let the store, and any proxy before it, accept bodies of %d bytes", MaxContent)
	case a.status >= 300 && a.status < 400:
		return "the store redirects: give the URL or the region where it is located"
	}
	return "compare the URL with the one that the store shows"
}

// sasRemedy returns the hint for a rejected shared access signature, or "" if
// none is in use.
func (s *Store) sasRemedy() string {
	k, _ := s.keys.read() // the request has already reported any error
	if k["azure_sas"] == "" || !slices.Contains(s.keys.names, "azure_sas") {
		return ""
	}
	const generate = "`az storage container generate-sas --permissions racwd` makes a new one"
	values, _ := url.ParseQuery(strings.TrimPrefix(k["azure_sas"], "?")) // a partial result is enough
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly} {
		if expiry, err := time.Parse(layout, values.Get("se")); err == nil && expiry.Before(time.Now()) {
			return fmt.Sprintf("azure_sas in %s expired on %s: %s", s.keys.file, expiry.Format(time.DateOnly), generate)
		}
	}
	return fmt.Sprintf("see whether azure_sas in %s is for this container and may read, write and delete (%s), "+
		"and let this host through the firewall of the account",
		s.keys.file, generate)
}

// unreachable explains why there was no response. The request may still have
// arrived.
func (s *Store) unreachable(at *url.URL, err error) error {
	host := at.Host
	reach := "see whether " + at.Hostname() + " is up, and let this host reach it by TCP, port " +
		cmp.Or(at.Port(), map[string]string{"http": "80", "https": "443"}[at.Scheme])
	if errors.Is(err, context.DeadlineExceeded) {
		return hint.Explain(err, host+" does not answer in time", reach)
	}
	err = fmt.Errorf("no answer from %s: %w", host, err)
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return hint.Add(err, "the server does not use TLS: write endpoint=http://"+host)
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return hint.Add(err, cmp.Or(s.remedies.trust, "install ca-certificates, check the clock of this host, and let no proxy intercept the connection"))
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return hint.Add(err, "compare the name in the URL of the store, and check /etc/resolv.conf")
	}
	return hint.Add(err, reach)
}
