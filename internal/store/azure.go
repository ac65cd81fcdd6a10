package store

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// azureVersion is the REST API version. Bearer tokens need at least 2017-11-09.
const azureVersion = "2021-12-02"

// openAzure configures s for an Azure Blob Storage container. The account may
// be a full host name, such as ACCOUNT.blob.core.chinacloudapi.cn in Azure
// China.
func (s *Store) openAzure(u *url.URL, file string, dial dialer) error {
	values, err := parameters(u, "endpoint")
	if err != nil {
		return err
	}
	account, domain, whole := strings.Cut(u.Host, ".")
	if !whole {
		domain = "blob.core.windows.net"
	}
	server, err := endpoint(values, "https://"+account+"."+domain)
	if err != nil {
		return err
	}
	container, err := checkedPath(u, u.Path)
	if err != nil {
		return err
	}
	s.base = server + "/" + container
	s.sign = func(r *http.Request, _ [32]byte, k keys, now time.Time) error {
		signAzure(r, account, k, now)
		return nil
	}
	s.keys, err = newKeyring(file, []string{"azure_account_key", "azure_sas"}, azureProvider(server, dial))
	s.remedies = azureRemedies(account, strings.Split(container, "/")[0], s.keys.fileWithKey())
	return err
}

// signAzure authorizes a request with a bearer token, a shared access signature
// or the account key:
// https://learn.microsoft.com/rest/api/storageservices/authorize-requests-to-azure-storage
func signAzure(r *http.Request, account string, k keys, now time.Time) {
	r.Header.Set("X-Ms-Date", now.UTC().Format(http.TimeFormat))
	r.Header.Set("X-Ms-Version", azureVersion)
	if r.Method == http.MethodPut {
		r.Header.Set("X-Ms-Blob-Type", "BlockBlob")
	}
	switch {
	case k["bearer"] != "":
		r.Header.Set("Authorization", "Bearer "+k["bearer"])
	case k["azure_sas"] != "":
		r.URL.RawQuery = strings.TrimPrefix(k["azure_sas"], "?")
	default:
		key, _ := base64.StdEncoding.DecodeString(k["azure_account_key"]) // checked by readKeys
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(azureStringToSign(r, account)))
		r.Header.Set("Authorization", fmt.Sprintf("SharedKey %s:%s", account, base64.StdEncoding.EncodeToString(mac.Sum(nil))))
	}
}

// azureStringToSign returns the string to sign with the account key:
// https://learn.microsoft.com/rest/api/storageservices/authorize-with-shared-key
func azureStringToSign(r *http.Request, account string) string {
	length := ""
	if r.ContentLength > 0 {
		length = strconv.FormatInt(r.ContentLength, 10)
	}
	lines := []string{r.Method, "", "", length}
	for _, name := range []string{
		"Content-MD5", "Content-Type", "Date", "If-Modified-Since", "If-Match", "If-None-Match", "If-Unmodified-Since", "Range",
	} {
		lines = append(lines, r.Header.Get(name))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		if strings.HasPrefix(name, "X-Ms-") {
			lines = append(lines, strings.ToLower(name)+":"+r.Header.Get(name))
		}
	}
	return strings.Join(append(lines, "/"+account+r.URL.Path), "\n")
}
