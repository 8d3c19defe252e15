package cli

import (
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

func TestARestoreShowsFilesAndReleases(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		deploy, dir := "deploy "+b.dir, b.TempDir()
		asAdmin := func(line string, want int, patterns ...string) {
			t.Helper()
			b.as("ops")
			b.run(line, want, patterns...)
			b.as("ci")
		}
		b.run("files put data/a.db --from "+b.dir+"/a.db", 0)
		b.during(b.serves(1, 0), deploy, 0)
		asAdmin("backup save "+dir+"/1", 0)
		b.during(b.serves(2, 1), deploy, 0)
		asAdmin("backup save "+dir+"/2", 0)
		b.must(pause.For(b.ctx, 3*time.Second))
		asAdmin("backup restore "+dir+"/2", 2, "brings back release 2, as it is now\n")
		asAdmin("backup restore "+dir+"/1", 2, "brings back release 1\n")

		const rolledBack = "note: the backup brings back release 2, which was rolled back since"
		b.during(b.serves(3, 2), "rollback", 0)
		asAdmin("backup restore "+dir+"/2", 2, rolledBack)
		b.during(b.serves(4, 3), deploy, 0)
		b.during(b.serves(5, 4), deploy, 0, "release 4 serves")
		asAdmin("backup restore "+dir+"/2", 2, rolledBack)

		asAdmin("backup save "+dir+"/4", 0)
		for id := uint64(5); id < 5+fsm.TrialCrashes; id++ {
			if id > 5 {
				b.offer(id)
				b.ready(id)
			}
			b.commit(&fsm.UpdateCopy{ConsumerRef: theWorker, ID: id, State: fsm.CopyGone, Why: "exit 1", Failed: true})
		}
		asAdmin("backup restore "+dir+"/4", 2, "release 4, which was rolled back since: .*exit 1")

		asAdmin("files forget --yes", 0)
		asAdmin("backup restore --yes "+dir+"/2", 0, rolledBack,
			`default +now +- +0 files, 0 B +3\n`, `default +backup +\d+ s +2 files, 12 B +2\n`)
	})
}

// farHost takes each request to the node at addr.
type farHost struct {
	start.Host
	addr string
}

func (h farHost) RoundTrip(r *http.Request) (*http.Response, error) {
	r.URL.Host = h.addr
	r.Host = h.addr
	return h.Host.RoundTrip(r)
}

func TestADownloadCountsOnlyOnAnotherMachine(t *testing.T) {
	own, err := net.InterfaceAddrs()
	must(t, err)
	ip, _, _ := strings.Cut(own[len(own)-1].String(), "/")
	onWorkerBed(t, 0, func(b *workerBed) {
		file := b.TempDir() + "/saved"
		b.host = farHost{b.host, b.addr}
		b.addr = net.JoinHostPort(ip, "7201")
		b.run("backup save "+file, 0)
		b.run("status", 0, "off the machines: none")
		b.must(os.Remove(file))
		b.addr = "198.51.100.1:7201" // only a name for the node in memory
		b.run("backup save "+file, 0)
		b.run("status", 0, "off the machines: [01] s old, on a computer")
	})
}
