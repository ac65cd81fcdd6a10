package credential

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"regexp"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/smithy-go"

	"github.com/vipd/vipd/internal/hint"
)

// plainCode matches the code of an error of AWS, such as AccessDenied or InvalidRoute.NotFound.
var plainCode = regexp.MustCompile(`^[A-Za-z]{1,39}(\.[A-Za-z]{1,19})?$`)

// WithoutSecrets replaces an error of a credential library. Their texts quote URLs, answers and the output of
// programs, so only the causes that are known to contain no secret keep theirs.
func WithoutSecrets(err error) error {
	if _, ofProcess := errors.AsType[*processcreds.ProviderError](err); ofProcess {
		const advice = "run it as vipd's user: it must print only the credentials, as JSON with Version 1"
		if exit, ran := errors.AsType[interface {
			error
			ExitCode() int
		}](err); ran {
			return hint.New(fmt.Sprintf("the profile's credential_process has ended with status %d", exit.ExitCode()), advice)
		}
		return hint.New("the profile's credential_process gives no valid credentials", advice)
	}
	return Cause(err, "the credential service")
}

// Cause is [WithoutSecrets] for the error of a request to any service.
func Cause(err error, service string) error {
	if cause, ok := errors.AsType[*net.OpError](err); ok {
		return cause
	}
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		return cause
	}
	if cause, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return cause
	}
	if cause, ok := errors.AsType[awsconfig.SharedConfigProfileNotExistError](err); ok {
		return fmt.Errorf("the profile %q does not exist", cause.Profile)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("no answer in time")
	}
	return describeAnswer(err, service)
}

// describeAnswer returns the HTTP status and the error code of a refusal, as far as err has them.
func describeAnswer(err error, service string) error {
	text := service + " is not available, or its answer or its configuration is not valid"
	if answer, ok := errors.AsType[interface {
		error
		HTTPStatusCode() int
	}](err); ok && answer.HTTPStatusCode() >= 300 {
		text = fmt.Sprintf("%s answers with status %d", service, answer.HTTPStatusCode())
	}
	if refusal, ok := errors.AsType[smithy.APIError](err); ok && plainCode.MatchString(refusal.ErrorCode()) {
		text = service + " refuses: " + refusal.ErrorCode()
	}
	return errors.New(text)
}
