package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"github.com/vipd/vipd/hint"
)

// azureScope covers every storage account that lets the identity in, in all clouds of Azure.
const azureScope = "https://storage.azure.com/.default"

// azureProvider returns the managed identity of a virtual machine or of a server with Azure Arc.
func azureProvider(dial dialer) provider {
	return provider{
		cloud:  "Azure",
		advice: "`az vm identity assign` gives it one; if it has several, write azure_client_id into the file that witness.credentials_file names; elsewhere than on Azure, write azure_account_key or azure_sas there",
		fetch: func(ctx context.Context, clientID string) (keys, time.Time, error) {
			var options azidentity.ManagedIdentityCredentialOptions
			options.Transport = metadataClient(dial)
			options.Retry = policy.RetryOptions{MaxRetries: 3, RetryDelay: 200 * time.Millisecond, TryTimeout: connectTimeout}
			if clientID != "" {
				options.ID = azidentity.ClientID(clientID)
			}
			credential, err := azidentity.NewManagedIdentityCredential(&options)
			if err != nil {
				return nil, time.Time{}, err
			}
			// Any claims bypass the library's cache, which would return a token that the store has refused.
			token, err := credential.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{azureScope}, Claims: "{}"})
			if err != nil {
				return nil, time.Time{}, explainAzure(err)
			}
			return keys{"bearer": token.Token}, token.ExpiresOn, nil
		},
	}
}

// explainAzure shortens an error of the library, which dumps the whole response, to one line.
func explainAzure(err error) error {
	failed, ok := errors.AsType[*azidentity.AuthenticationFailedError](err)
	if !ok || failed.RawResponse == nil {
		return errors.New(strings.Join(strings.Fields(err.Error()), " "))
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
