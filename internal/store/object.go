package store

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"time"
)

// This file implements a [Register] as an object that is read and written with conditional HTTP requests.
//
// Only an answer that proves that a write was not made may become [ErrConflict]. For the same reason a write is never
// repeated: if the first attempt had succeeded and only its answer were lost, the second would report a conflict.

// object is a register in a store. All stores use the same headers and status
// codes for conditional requests (RFC 9110 §13.1); a version is an ETag.
type object struct {
	store     *Store
	transport *http.Transport
	url       string
}

// MaxContent is the maximum size of a register's content in bytes.
const MaxContent = 1 << 20

// upload is the body of a request.
type upload struct {
	sum  [sha256.Size]byte
	size int
	body io.Reader // a *bytes.Reader, except for a deliberately slow upload
}

func uploadOf(content []byte) upload {
	return upload{sha256.Sum256(content), len(content), bytes.NewReader(content)}
}

// answer is a store's response.
type answer struct {
	status  int
	code    string // the store's error code
	header  http.Header
	content []byte
}

// Read implements [Register].
func (o object) Read(ctx context.Context, unless Version) ([]byte, Version, error) {
	a, err := o.roundTrip(ctx, http.MethodGet, "If-None-Match", string(unless), uploadOf(nil))
	switch {
	case err != nil:
		return nil, "", err
	case a.status == http.StatusNotModified:
		return nil, "", ErrUnchanged
	case a.notFound():
		return nil, "", ErrNone
	case a.status != http.StatusOK:
		return nil, "", o.store.refusal(a)
	}
	v, err := a.version()
	return a.content, v, err
}

// Swap implements [Register].
func (o object) Swap(ctx context.Context, is Version, content []byte) (Version, error) {
	return o.put(ctx, is, uploadOf(content))
}

// put is like Swap, with a body that may be slow.
func (o object) put(ctx context.Context, is Version, u upload) (Version, error) {
	condition := "If-Match"
	value := string(is)
	// An object is created only if none exists, so that of two first writers only one succeeds.
	if is == "" {
		condition = "If-None-Match"
		value = "*"
	}
	a, err := o.roundTrip(ctx, http.MethodPut, condition, value, u)
	switch {
	case err != nil:
		return "", err
	case a.conflict():
		return "", ErrConflict
	case a.status != http.StatusOK && a.status != http.StatusCreated:
		return "", o.store.refusal(a)
	}
	return a.version()
}

// remove deletes the object, whatever its version.
func (o object) remove(ctx context.Context) error {
	a, err := o.roundTrip(ctx, http.MethodDelete, "", "", uploadOf(nil))
	if err == nil && a.status/100 != 2 && !a.notFound() {
		err = o.store.refusal(a)
	}
	return err
}

// roundTrip sends a request and returns the response. If the store refuses the credentials and there are newer ones, as
// when a token has expired on the way, it repeats the request once.
func (o object) roundTrip(ctx context.Context, method, condition, value string, u upload) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	k, err := o.store.keys.keys(ctx)
	if err != nil {
		return answer{}, err
	}
	a, err := o.send(ctx, k, method, condition, value, u)
	content, repeatable := u.body.(*bytes.Reader)
	if err != nil || !a.refusesCredentials() || !repeatable {
		return a, err
	}
	if newer, err := o.store.keys.keys(ctx); err == nil && !maps.Equal(newer, k) {
		u.body = io.NewSectionReader(content, 0, content.Size()) // the transport may still be reading the first body
		if u.size == 0 {
			u.body = http.NoBody
		}
		return o.send(ctx, newer, method, condition, value, u)
	}
	return a, nil
}

// send sends one request. The transport retries a PUT only if none of it was sent, because the request has no
// Idempotency-Key, see [http.Transport].
func (o object) send(ctx context.Context, k keys, method, condition, value string, u upload) (answer, error) {
	request, err := http.NewRequestWithContext(ctx, method, o.url, u.body)
	if err != nil {
		return answer{}, err
	}
	request.ContentLength = int64(u.size)
	if value != "" {
		request.Header.Set(condition, value)
	}
	if err := o.store.sign(request, u.sum, k, time.Now().Add(time.Duration(o.store.skew.Load()))); err != nil {
		return answer{}, fmt.Errorf("sign a request: %w", err)
	}
	response, err := o.transport.RoundTrip(request) // http.Client would follow redirects
	if err != nil {
		return answer{}, o.store.unreachable(request.URL, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, MaxContent+1))
	if err != nil {
		return answer{}, fmt.Errorf("read the answer of %s: %w", request.URL.Host, err)
	}
	if len(body) > MaxContent {
		return answer{}, fmt.Errorf("%s is longer than %d bytes: it is not an object of vipd", o.url, MaxContent)
	}
	a := answer{status: response.StatusCode, header: response.Header, content: body}
	if a.status >= 300 {
		a.code = errorCode(body)
	}
	if a.refusesCredentials() {
		o.store.keys.noteRefusal()
		o.store.skew.Store(int64(a.skew()))
	}
	return a, nil
}

// errorCode extracts the error code from the XML error body that all stores
// use.
func errorCode(body []byte) string {
	if m := regexp.MustCompile(`<Code>(\w+)</Code>`).FindSubmatch(body); m != nil {
		return string(m[1])
	}
	return ""
}

// refusesCredentials reports whether authentication or authorization failed. S3
// returns 400 for a bad session token.
func (a answer) refusesCredentials() bool {
	badToken := slices.Contains([]string{"ExpiredToken", "InvalidToken", "TokenRefreshRequired"}, a.code)
	return a.status == http.StatusUnauthorized || a.status == http.StatusForbidden || badToken
}

// skew returns how far the store's clock is ahead, or 0 if that is unknown or
// within maxSkew.
func (a answer) skew() time.Duration {
	if sent, err := http.ParseTime(a.header.Get("Date")); err == nil && time.Until(sent).Abs() > maxSkew {
		return time.Until(sent)
	}
	return 0
}

// notFound reports whether the bucket exists but the object does not. A missing bucket has the same status, and must
// not look like a register that is yet to be created.
func (a answer) notFound() bool {
	return a.status == http.StatusNotFound && (a.code == "NoSuchKey" || a.code == "BlobNotFound")
}

// conflict reports whether a write's precondition failed because the object has
// another version or is missing. A leased Azure blob returns the same status,
// but a retry would not help.
func (a answer) conflict() bool {
	otherVersion := a.status == http.StatusPreconditionFailed && a.code != "LeaseIdMissing"
	lostRace := a.status == http.StatusConflict && (a.code == "BlobAlreadyExists" || a.code == "ConditionalRequestConflict")
	return a.notFound() || otherVersion || lostRace
}

// version returns the ETag of an answer. Without one, the next write could not be conditional.
func (a answer) version() (Version, error) {
	if tag := a.header.Get("Etag"); tag != "" {
		return Version(tag), nil
	}
	return "", errors.New("the store has answered without an ETag")
}
