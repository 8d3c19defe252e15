package cli

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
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
