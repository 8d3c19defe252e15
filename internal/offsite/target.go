package offsite

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// Target is a place in a bucket.
type Target struct {
	Host   string // includes the port unless it is the default
	Plain  bool   // no TLS; allowed only on loopback
	Bucket string
	Prefix string // prefix of the object names, or ""
}

// ErrCredentials means that no credentials were found.
var ErrCredentials = errors.New("no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE to a file that has them")

// ParseTarget reads https://HOST/BUCKET/PREFIX.
func ParseTarget(text string) (Target, error) {
	u, err := url.Parse(text)
	if err != nil {
		return Target{}, errors.New("it is no URL like https://HOST/BUCKET/PREFIX") // err quotes the text, which may hold a password
	}
	bucket, prefix, _ := strings.Cut(strings.Trim(u.Path, "/"), "/")
	t := Target{Host: u.Host, Plain: u.Scheme == "http", Bucket: bucket, Prefix: prefix}
	switch {
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return t, errors.New("it has an address, a bucket and a prefix only; credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case u.Host == "" || bucket == "" || u.Scheme != "https" && u.Scheme != "http":
		return t, fmt.Errorf("%q is not like https://HOST/BUCKET/PREFIX", text)
	case t.Plain && !loopback(u.Hostname()):
		return t, errors.New("http is for loopback alone: use https")
	}
	return t, nil
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// String implements fmt.Stringer.
func (t *Target) String() string {
	scheme := "https"
	if t.Plain {
		scheme = "http"
	}
	return scheme + "://" + path.Join(t.Host, t.Bucket, t.Prefix)
}

func (t *Target) key(name string) string { return path.Join(t.Prefix, name) }

// Credentials reads credentials from the environment, or else from the file that the environment
// names. It never asks a service.
func Credentials() (credentials.Value, error) {
	v, err := credentials.NewChainCredentials([]credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}}).GetWithContext(nil)
	if err != nil || v.AccessKeyID == "" || v.SecretAccessKey == "" {
		return v, ErrCredentials
	}
	return v, nil
}

func (t *Target) client() (*minio.Client, error) {
	v, err := Credentials()
	if err != nil {
		return nil, err
	}
	return minio.New(t.Host, &minio.Options{
		Creds: credentials.NewStaticV4(v.AccessKeyID, v.SecretAccessKey, v.SessionToken), Secure: !t.Plain,
		Region: os.Getenv("AWS_REGION"), MaxRetries: 3,
	})
}
