package cli

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
)

// noSignals is a host whose commands get no signal.
type noSignals struct{ Host }

func (noSignals) Signals() <-chan os.Signal { return nil }

// olderNode answers as a node does that doesn't know the releases of execs.
type olderNode struct{ Host }

func (olderNode) RoundTrip(*http.Request) (*http.Response, error) {
	const body = `{"error": {"code": "bad_request", "message": "bad request: unknown field \"release\""}}`
	return &http.Response{StatusCode: http.StatusBadRequest, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func TestExecInAReleaseSaysWhatAnOlderNodeNeeds(t *testing.T) {
	host := olderNode{noSignals{clientHost{}}}
	code, _, errOut := runOn(t, host, "", "exec", "--http", "joe:7201", "--release", "2", "--", "true")
	if code != 1 || !strings.Contains(errOut, "too old for --release") {
		t.Errorf("exit code %d: %s", code, errOut)
	}
}

func TestExecInAReleaseNeedsTheRules(t *testing.T) {
	onWorkerBed(t, 9, func(w *workerBed) {
		b := withDeployToken(w)
		b.acceptDeploys(fsm.WorkerSetup{})
		b.offer(1)
		b.host = noSignals{b.host}
		b.run("exec --release 0 --http "+b.addr+" true", 1, "--release` can't be used yet", "upgrade finalize")
	})
}
