package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/internal/network/outbound"
)

// ErrCredentials means that no credentials were found.
var ErrCredentials = errors.New("no credentials: " +
	"set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add them to an AWS profile")

// Source is where credentials come from.
type Source struct {
	// Name describes the source for people. It contains no secret.
	Name string
	// External is true if a program or a service has to be asked, which may fail for a while.
	External bool
	provider credentials.Provider
}

// FindSource looks for credentials in the environment, and then in a profile of AWS's files. It runs no
// program and asks no service.
func FindSource() (Source, error) {
	env := &credentials.EnvAWS{}
	if v, _ := env.Retrieve(); !v.SignerType.IsAnonymous() {
		return Source{Name: "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", provider: env}, nil
	}
	profile := cmp.Or(os.Getenv("AWS_PROFILE"), "default")
	named := []string{os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), os.Getenv("AWS_CONFIG_FILE")}
	files := []string{cmp.Or(named[0], "~/.aws/credentials"), cmp.Or(named[1], "~/.aws/config")}
	const static = "aws_access_key_id"
	for _, key := range []string{static, "sso_role_name", "credential_process"} { // in the library's order
		for _, file := range files {
			path, err := userinput.Home(file)
			if err != nil || !profileHas(path, profile, key) {
				continue
			}
			provider := &credentials.FileAWSCredentials{}
			if path != file && slices.Contains(named, file) {
				provider.Filename = path // the library doesn't expand ~ in a variable
			}
			name := fmt.Sprintf("%s of profile %s in %s", key, profile, path)
			return Source{Name: name, External: key != static, provider: provider}, nil
		}
	}
	return Source{}, fmt.Errorf("%w (none found for profile %s in %s or %s, or the files are unreadable)",
		ErrCredentials, profile, files[0], files[1])
}

// profileHas reports whether a file gives a profile's key a value.
func profileHas(path, profile, key string) bool {
	f, err := ini.Load(path)
	if err != nil { // the error isn't returned, because it may quote a secret
		return false
	}
	return f.Section(profile).Key(key).String() != "" || f.Section("profile "+profile).Key(key).String() != ""
}

// Read returns the credentials. The library can't interrupt a credential_process: if ctx ends first, that
// program is left running.
func (s Source) Read(ctx context.Context) (credentials.Value, error) {
	type result struct {
		v   credentials.Value
		err error
	}
	done := make(chan result, 1)
	go func() {
		client := &http.Client{Transport: outbound.NewTransport(outbound.Defaults(nil))} // for single sign-on
		defer client.CloseIdleConnections()
		v, err := s.provider.RetrieveWithCredContext(&credentials.CredContext{Client: client})
		done <- result{v, err}
	}()
	var r result
	select {
	case r = <-done:
	case <-ctx.Done():
		r.err = context.Cause(ctx)
	}
	incomplete := r.v.AccessKeyID == "" || r.v.SecretAccessKey == ""
	if r.err == nil && incomplete {
		r.err = errors.New("the access key ID or the secret access key is empty")
	}
	if r.err != nil {
		return r.v, fmt.Errorf("credentials from %s: %w", s.Name, r.err)
	}
	return r.v, nil
}
