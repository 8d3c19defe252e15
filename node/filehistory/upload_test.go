package filehistory

import (
	"bytes"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/offsite"
	"github.com/botnode/botnode/internal/testkit/fakes3"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/versions"
	"github.com/botnode/botnode/node/backup"
)

// uploadBed has a bucket, to which the test's uploaders send one bot's file.
type uploadBed struct {
	*testing.T
	storage fakes3.Bucket
	target  offsite.Target
}

func newUploadBed(t *testing.T) *uploadBed {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_REGION", "here")
	b := &uploadBed{T: t}
	server := httptest.NewServer(&b.storage)
	t.Cleanup(server.Close)
	var err error
	b.target, err = offsite.ParseTarget(server.URL + "/bucket")
	b.must(err)
	return b
}

func (b *uploadBed) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *uploadBed) leader() *Uploader {
	return &Uploader{
		Schedule: backup.Schedule{Dir: b.TempDir(), Bucket: &b.target}, ClusterID: func() string { return "c" },
		Seal: func() backupfile.Seal { return backupfile.Seal{} }, Log: zap.NewNop(), chains: map[string]*chain{},
	}
}

func (b *uploadBed) send(u *Uploader, index uint64, text string) error {
	set := fileset.Set{}.With(fileset.Changes{"a": &fileset.File{Path: "a", Contents: fileset.Of([]byte(text))}})
	return u.send(b.Context(), index, []versions.Version{{Set: set, Bot: "my-bot"}})
}

// has checks the newest file that the bucket yields, and the indexes in the names of all its objects.
func (b *uploadBed) has(text, indexes string) {
	b.Helper()
	bucket, err := b.target.Open(b.Context())
	b.must(err)
	all, err := bucket.Patches(b.Context(), "c")
	b.must(err)
	var v versions.Version
	for _, patch := range offsite.Chain(all, "my-bot") {
		var file bytes.Buffer
		b.must(bucket.Download(b.Context(), patch.Name(), &file))
		stream, err := backupfile.NewReader(&file, nil)
		b.must(err)
		v, err = versions.Read(stream, v, nil)
		b.must(err)
	}
	names := strings.NewReplacer("files-c.my-bot-", "", ".patch", "").Replace(strings.Join(b.storage.Keys(), " "))
	if got := string(v.Set.Contents("a").Bytes()); got != text || names != indexes {
		b.Errorf("the bucket has %q in %q, want %q in %q", got, names, text, indexes)
	}
}

func TestTheBucketFollowsTheFiles(t *testing.T) {
	b := newUploadBed(t)
	first := b.leader()
	b.must(b.send(first, 10, "one"))
	b.must(b.send(first, 11, "one"))
	b.must(b.send(first, 12, "two"))
	b.has("two", "0-10 10-12")

	b.storage.Refuse(true)
	if b.send(first, 13, "three") == nil {
		t.Error("a refused upload counts as done")
	}
	b.storage.Refuse(false)
	b.must(b.send(first, 14, "three"))
	b.has("three", "0-10 10-12 12-14")

	second := b.leader()
	b.must(b.send(second, 20, "four"))
	b.has("four", "0-20")
	b.must(b.send(first, 15, "late")) // the first doesn't know yet that it no longer leads
	b.has("four", "0-20 14-15")

	b.must(b.send(second, 21, "five"))
	second.chains["my-bot"].begun = time.Now().Add(-chainTime)
	b.must(b.send(second, 22, "five"))
	b.has("five", "0-22")

	second.chains["my-bot"].keyID = "retired"
	b.must(b.send(second, 23, "five"))
	b.has("five", "0-23")

	b.must(second.send(t.Context(), 24, nil)) // the bot was removed
	b.has("", "")
}
