package offsite

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/botnode/botnode/internal/network/outbound"
)

// Target is a location in a bucket.
type Target struct {
	Host   string // includes the port unless it is the default
	Plain  bool   // no TLS; allowed only on loopback
	Bucket string
	Prefix string // prefix of the object names, or ""
}

// ParseTarget reads https://HOST/BUCKET/PREFIX.
func ParseTarget(text string) (Target, error) {
	u, err := url.Parse(text)
	if err != nil {
		// err quotes the text, which may hold a password.
		return Target{}, errors.New("invalid URL: expected https://HOST/BUCKET/PREFIX")
	}
	bucket, prefix, _ := strings.Cut(strings.Trim(u.Path, "/"), "/")
	t := Target{Host: u.Host, Plain: u.Scheme == "http", Bucket: bucket, Prefix: prefix}
	isHTTP := u.Scheme == "https" || u.Scheme == "http"
	switch {
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return t, errors.New("the URL must contain only a host, a bucket and a prefix; " +
			"set credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case u.Host == "" || bucket == "" || !isHTTP:
		return t, fmt.Errorf("invalid URL %q: expected https://HOST/BUCKET/PREFIX", text)
	case t.Plain && !loopback(u.Hostname()):
		return t, errors.New("http is only allowed for loopback addresses: use https")
	}
	return t, nil
}

func loopback(host string) bool {
	if host == "localhost" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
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

// client reads the credentials anew, so that they can be replaced while the node runs.
func (t *Target) client(ctx context.Context) (*minio.Client, error) {
	source, err := FindSource()
	if err != nil {
		return nil, err
	}
	v, err := source.Read(ctx)
	if err != nil {
		return nil, err
	}
	keys := credentials.NewStaticV4(v.AccessKeyID, v.SecretAccessKey, v.SessionToken)
	return t.clientWith(keys, os.Getenv("AWS_REGION"))
}

func (t *Target) clientWith(keys *credentials.Credentials, region string) (*minio.Client, error) {
	settings, err := minio.DefaultTransport(!t.Plain)
	if err != nil {
		return nil, err
	}
	return minio.New(t.Host, &minio.Options{
		Creds: keys, Secure: !t.Plain, Region: region, MaxRetries: 3, Transport: outbound.NewTransport(settings),
	})
}
