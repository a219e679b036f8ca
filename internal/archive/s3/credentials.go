package s3

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// HasCredentialVariable reports whether the environment selects credentials.
func HasCredentialVariable() bool {
	return cmp.Or(os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), os.Getenv("AWS_PROFILE")) != ""
}

// findCredentials selects one source: the environment, a web identity token, the instance's role if that is
// allowed, or the AWS files. A chain of sources would hide the error of the intended one, and send
// anonymous requests.
func findCredentials(c Config, transport http.RoundTripper) (*credentials.Credentials, error) {
	client := &http.Client{Timeout: 10 * time.Second, Transport: transport}
	role := &credentials.IAM{Client: client, Region: c.Region}
	hasKey, hasSecret := os.Getenv("AWS_ACCESS_KEY_ID") != "", os.Getenv("AWS_SECRET_ACCESS_KEY") != ""
	switch {
	case hasKey && hasSecret:
		return credentials.NewEnvAWS(), nil
	case hasKey || hasSecret:
		return nil, errors.New("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither")
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "": // with this variable, IAM asks only the token service
		role.Endpoint = os.Getenv("AWS_ENDPOINT_URL_STS")
		return credentials.New(role), nil
	case c.InstanceRole:
		container := cmp.Or(os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI"))
		if container == "" {
			role.Endpoint = os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT")
		}
		client.Transport = new(http.Transport) // without a proxy, since the service is local
		return credentials.New(role), nil
	}
	files := credentials.NewFileAWSCredentials("", "")
	value, err := files.GetWithContext(&credentials.CredContext{Client: client})
	if err == nil && value.AccessKeyID != "" {
		return files, nil
	}
	const advice = "there are no credentials for S3: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, " +
		"add a profile to ~/.aws/credentials, or allow the machine's role with --s3-instance-role"
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil, errors.New(advice)
	}
	// The error of the parser can quote a line with a secret.
	return nil, fmt.Errorf("%s; the AWS files give none for the profile %q", advice, cmp.Or(os.Getenv("AWS_PROFILE"), "default"))
}
