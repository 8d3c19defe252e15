package cluster

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// starting is a node that listens after a while.
type starting struct{ at time.Time }

func (s starting) RoundTrip(*http.Request) (*http.Response, error) {
	if time.Now().Before(s.at) {
		return nil, syscall.ECONNREFUSED
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"cluster_id":"c1","made":true}`))}, nil
}

// TestInitAfterTheStart: a service manager has started the node, which doesn't listen yet.
func TestInitAfterTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ask := func(takes time.Duration) (res api.InitResult, err error) {
			client := &api.Client{BaseURL: "http://node",
				HTTP: &http.Client{Transport: starting{time.Now().Add(takes)}}}
			err = whileStarting(t.Context(), startupWait, func() (err error) {
				res, err = client.Init(t.Context())
				return err
			})
			return res, err
		}
		if res, err := ask(startupWait / 2); err != nil || res.ClusterID != "c1" {
			t.Errorf("%+v, %v", res, err)
		}
		begun := time.Now()
		if _, err := ask(time.Hour); !errors.Is(err, errs.ErrUnreachable) || time.Since(begun) != startupWait {
			t.Errorf("%v after %v", err, time.Since(begun))
		}
	})
}
