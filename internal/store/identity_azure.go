package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"github.com/vipd/vipd/internal/cloud/credential"
	"github.com/vipd/vipd/internal/hint"
)

// azureScope covers every storage account that lets the identity in, in all clouds of Azure.
const azureScope = "https://storage.azure.com/.default"

// azureProvider returns the managed identity of a virtual machine or of a server with Azure Arc. Its token
// opens every storage account that lets the identity in, so it is refused for a server that gets it in clear.
func azureProvider(server string, dial dialer) provider {
	return provider{
		cloud: "Azure",
		advice: "`az vm identity assign` gives it one; if it has several, write azure_client_id into the file that " +
			"witness.credentials_file names; outside Azure, write azure_account_key or azure_sas there, " +
			"or for Azure Arc add SupplementaryGroups=himds with `systemctl edit vipd`",
		fetch: func(ctx context.Context, clientID string) (keys, time.Time, error) {
			if isInClear(server) {
				return nil, time.Time{}, hint.New("its token is not sent to "+server+" without TLS",
					"write an https:// endpoint, or azure_account_key into the file that witness.credentials_file names")
			}
			var options azidentity.ManagedIdentityCredentialOptions
			options.Transport = credential.MetadataClient(dial)
			// Microsoft asks for a second after a server error, and the library takes up to a fifth off the delay.
			options.Retry = policy.RetryOptions{MaxRetries: 1, RetryDelay: 1300 * time.Millisecond, TryTimeout: connectTimeout}
			if clientID != "" {
				options.ID = azidentity.ClientID(clientID)
			}
			identity, err := azidentity.NewManagedIdentityCredential(&options)
			if err != nil {
				return nil, time.Time{}, credential.WithoutSecrets(err)
			}
			// Any claims bypass the library's cache, which would return a token that the store has refused.
			token, err := identity.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{azureScope}, Claims: "{}"})
			if err != nil {
				return nil, time.Time{}, explainAzure(err)
			}
			return keys{"bearer": token.Token}, token.ExpiresOn, nil
		},
	}
}

// isInClear reports whether requests to a server leave this host without TLS.
func isInClear(server string) bool {
	u, err := url.Parse(server)
	if err != nil {
		return true
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	return u.Scheme != "https" && !ip.IsLoopback()
}

// explainAzure shortens an error of the library, which dumps the whole response, to one line.
func explainAzure(err error) error {
	failed, ok := errors.AsType[*azidentity.AuthenticationFailedError](err)
	if !ok || failed.RawResponse == nil || failed.RawResponse.StatusCode < http.StatusMultipleChoices {
		return credential.WithoutSecrets(err)
	}
	var reason struct {
		Description string `json:"error_description"`
	}
	status := failed.RawResponse.StatusCode
	err = fmt.Errorf("the metadata service answers with status %d", status)
	if body, _ := runtime.Payload(failed.RawResponse); json.Unmarshal(body, &reason) == nil && reason.Description != "" {
		err = fmt.Errorf("%w: %q", err, reason.Description)
	}
	if status == http.StatusNotFound || status == http.StatusGone || isTransient(status) {
		return hint.Add(err, "the metadata service is busy or being updated, which takes up to 70 s: try again")
	}
	return err
}
