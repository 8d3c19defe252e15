package offsite

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/testkit/fakes3"
)

const (
	older  = "botnode-a-1-20260101T030405Z.backup"
	newer  = "botnode-a-2-20260102T030405Z.backup"
	inPart = 17 << 20 // the library uploads more than 16 MiB in parts
)

// lockedBucket is a bucket with Object Lock and one old backup: it takes no bytes without their checksum,
// and deletes nothing.
type lockedBucket struct {
	stored atomic.Int64
	down   atomic.Bool
	silent chan struct{} // if set, parts are neither read nor answered until it is closed
}

func (b *lockedBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	refuse := func(status int, code string) {
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, code)
	}
	switch q := r.URL.Query(); {
	case b.down.Load(), r.Method == http.MethodDelete:
		refuse(http.StatusForbidden, "AccessDenied")
	case r.Method == http.MethodGet:
		_, _ = fmt.Fprintf(w, "<ListBucketResult><Contents><Key>%s</Key></Contents></ListBucketResult>", older)
	case q.Has("uploads"):
		_, _ = io.WriteString(w,
			"<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case r.Method == http.MethodPost:
		_, _ = io.WriteString(w,
			"<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>")
	case b.silent != nil:
		<-b.silent
	default:
		var size int64
		_, _ = fmt.Sscan(r.Header.Get("X-Amz-Decoded-Content-Length"), &size)
		_, _ = io.Copy(io.Discard, r.Body)
		sum := md5.Sum(make([]byte, size))
		if r.Header.Get("Content-MD5") != base64.StdEncoding.EncodeToString(sum[:]) {
			refuse(http.StatusBadRequest, "InvalidRequest")
			return
		}
		b.stored.Add(size)
	}
}

// copying runs a copier with a backup of zeros, wakes it once, and returns the results of its attempts.
func copying(t *testing.T, b *lockedBucket, size int, stall time.Duration) <-chan error {
	t.Helper()
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_REGION", "here")
	s := httptest.NewServer(b)
	t.Cleanup(s.Close)
	target, err := ParseTarget(s.URL + "/bucket")
	dir := t.TempDir()
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, newer), make([]byte, size), 0o600)); err != nil {
		t.Fatal(err)
	}
	results, ended := make(chan error), make(chan struct{})
	c := New(Options{
		Target: target, Dir: dir, Cluster: func() string { return "a" }, Keep: 1, Retry: time.Millisecond, Stall: stall,
		Copied: func() {}, Log: zap.NewNop(),
		Tried: func(err error) {
			select {
			case results <- err:
			case <-t.Context().Done():
			}
		},
	})
	go func() {
		defer close(ended)
		c.Run(t.Context())
	}()
	t.Cleanup(func() { <-ended })
	c.Wake()
	return results
}

func next(t *testing.T, results <-chan error) error {
	t.Helper()
	select {
	case err := <-results:
		return err
	case <-time.After(30 * time.Second):
		t.Fatal("no attempt has ended")
		return nil
	}
}

func TestBucketWithObjectLock(t *testing.T) {
	for _, size := range []int{1000, inPart} {
		b := new(lockedBucket)
		if err := next(t, copying(t, b, size, time.Minute)); err != nil || b.stored.Load() != int64(size) {
			t.Errorf("%d of %d bytes are stored: %v", b.stored.Load(), size, err)
		}
	}
}

// A node that no longer leads isn't woken, and its problem has to end all the same.
func TestFailedCopyIsRetriedWithoutAWake(t *testing.T) {
	b := new(lockedBucket)
	b.down.Store(true)
	results := copying(t, b, 1000, time.Minute)
	if err := next(t, results); err == nil {
		t.Fatal("a refused copy is a success")
	}
	b.down.Store(false)
	err := next(t, results)
	if err != nil { // one attempt may have been under way
		err = next(t, results)
	}
	if err != nil {
		t.Error("the copy still fails")
	}
}

func TestStalledCopyFails(t *testing.T) {
	b := &lockedBucket{silent: make(chan struct{})}
	defer close(b.silent)
	if err := next(t, copying(t, b, inPart, 200*time.Millisecond)); !errors.Is(err, errStalled) {
		t.Errorf("%v, want %v", err, errStalled)
	}
}

func TestSourceOfCredentials(t *testing.T) {
	const static = "aws_access_key_id = key\naws_secret_access_key = canary\n"
	const process = `credential_process = echo {"Version":1,"AccessKeyId":"key","SecretAccessKey":"canary"}`
	for _, c := range []struct {
		env        map[string]string
		file, text string
		want       string
	}{
		{map[string]string{"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "canary"}, ".aws/config", "",
			"AWS_ACCESS_KEY_ID and"},
		{nil, ".aws/credentials", "[default]\n" + static, "aws_access_key_id of profile default in ~/.aws/credentials"},
		{map[string]string{"AWS_SHARED_CREDENTIALS_FILE": "~/s3"}, "s3", "[default]\n" + static, "in ~/s3"},
		{map[string]string{"AWS_PROFILE": "bot"}, ".aws/config", "[profile bot]\n" + process,
			"credential_process of profile bot in ~/.aws/config"},
		{nil, ".aws/credentials", "[other]\n" + static,
			"none found for profile default in ~/.aws/credentials or ~/.aws/config"},
	} {
		home := t.TempDir()
		t.Setenv("HOME", home)
		for _, name := range []string{"ACCESS_KEY_ID", "ACCESS_KEY", "SECRET_ACCESS_KEY", "PROFILE",
			"SHARED_CREDENTIALS_FILE", "CONFIG_FILE"} {
			t.Setenv("AWS_"+name, c.env["AWS_"+name])
		}
		path := filepath.Join(home, c.file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700),
			os.WriteFile(path, []byte(c.text), 0o600)); err != nil {
			t.Fatal(err)
		}
		s, err := FindSource()
		said := strings.ReplaceAll(fmt.Sprint(s.Name, err), home, "~")
		if !strings.Contains(said, c.want) || strings.Contains(said, "canary") {
			t.Errorf("%s, want %s", said, c.want)
		}
		if err != nil {
			continue
		}
		if v, err := s.Read(context.Background()); err != nil || v.SecretAccessKey != "canary" {
			t.Errorf("%s: %v", said, err)
		}
	}
}

func TestTheBucketKeepsDailyBackups(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_REGION", "here")
	bucket := new(fakes3.Bucket)
	s := httptest.NewServer(bucket)
	t.Cleanup(s.Close)
	target, err := ParseTarget(s.URL + "/bucket")
	if err != nil {
		t.Fatal(err)
	}
	c := New(Options{
		Target: target, Dir: t.TempDir(), Cluster: func() string { return "a" }, Keep: 2, Daily: true,
		Stall: time.Minute, Copied: func() {}, Log: zap.NewNop(),
	})
	var want []string
	for day := 10; day < 20; day++ {
		for hour := 1; hour <= 2; hour++ {
			name := fmt.Sprintf("botnode-a-%d%d-202001%dT0%d0000Z.backup", day, hour, day, hour)
			if err := errors.Join(os.WriteFile(filepath.Join(c.o.Dir, name), []byte("x"), 0o600), c.attempt(t.Context())); err != nil {
				t.Fatal(err)
			}
			if day == 19 || day >= 12 && hour == 2 {
				want = append(want, name)
			}
		}
	}
	if got := bucket.Keys(); !slices.Equal(got, want) {
		t.Errorf("the bucket has %q", got)
	}
}

func TestTheFirstCopyIsOfAFreshBackup(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_REGION", "here")
	for want, saveErr := range map[string]error{newer: nil, older: errors.New("the disk is full")} {
		bucket := new(fakes3.Bucket)
		s := httptest.NewServer(bucket)
		t.Cleanup(s.Close)
		target, err := ParseTarget(s.URL + "/bucket")
		dir := t.TempDir()
		if err = errors.Join(err, os.WriteFile(filepath.Join(dir, older), []byte("x"), 0o600)); err != nil {
			t.Fatal(err)
		}
		saves := 0
		o := Options{
			Target: target, Dir: dir, Cluster: func() string { return "a" }, Stall: time.Minute,
			Copied: func() {}, Log: zap.NewNop(),
			SaveFresh: func(context.Context) error {
				saves++
				return errors.Join(saveErr, os.WriteFile(filepath.Join(dir, want), []byte("x"), 0o600))
			},
		}
		for range 2 { // after a restart, the bucket is up to date
			if err := New(o).attempt(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if got := bucket.Keys(); !slices.Equal(got, []string{want}) || saves != 1 {
			t.Errorf("after %d saves the bucket has %q, want one save and %s", saves, got, want)
		}
	}
}
