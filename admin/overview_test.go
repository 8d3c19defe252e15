package admin

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// TestOverviewIsMadeOnce: however many look at the same time, the node works out one answer.
func TestOverviewIsMadeOnce(t *testing.T) {
	t.Parallel()
	var made atomic.Int32
	release := make(chan struct{})
	base := serve(t, ServerOptions{Backend: newFake(t).backend(), Overview: func(context.Context) (api.Overview, error) {
		<-release
		return api.Overview{AtMS: int64(made.Add(1))}, nil
	}})
	var wg sync.WaitGroup
	for range 20 {
		wg.Go(func() {
			if a := ask(t, "GET", base+"/v1/overview", ""); a.status != http.StatusOK || !strings.HasPrefix(a.body, `{"at_ms":1,`) {
				t.Errorf("%d %s", a.status, a.body)
			}
		})
	}
	close(release)
	wg.Wait()
	if n := made.Load(); n != 1 {
		t.Errorf("it was made %d times", n)
	}
}

// TestOverviewCompressed: who takes gzip gets the same, smaller.
func TestOverviewCompressed(t *testing.T) {
	t.Parallel()
	base := serve(t, ServerOptions{Backend: newFake(t).backend()})
	a := ask(t, "GET", base+"/v1/overview", "", "Accept-Encoding", "gzip")
	r, err := gzip.NewReader(strings.NewReader(a.body))
	if err != nil || a.header.Get("Content-Encoding") != "gzip" {
		t.Fatalf("%v %v", a.header, err)
	}
	var v api.Overview
	if err := json.NewDecoder(r).Decode(&v); err != nil || v.Status.ID != "mike" || len(v.Status.Shards) != 1 {
		t.Errorf("%+v %v", v, err)
	}
}
