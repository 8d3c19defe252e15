package outbound

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// labSite is a site on the kernel's TCP. Its server calls h with a function that drops the open connections.
func labSite(t *testing.T, http2 bool, h func(r *http.Request, drop func())) (*site, *netlab.Lab) {
	t.Helper()
	lab, err := netlab.New(2, 1)
	if errors.Is(err, netlab.ErrUnavailable) {
		t.Skipf("it needs root and /dev/net/tun: %v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(lab.Close)
	ln, err := lab.Host(1).Listen("tcp", lab.Host(1).Addr.String()+":0")
	if err != nil {
		t.Fatal(err)
	}
	return newSite(t, ln, lab.Host(0).DialContext, http2, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			h(r, func() { lab.DropStreams(clientSide, serverSide) })
		}
		discard(w, r)
	}), lab
}

// wantTimeout asserts that TCP ends a request, long before Linux would by itself, and that the next one succeeds.
func (s *site) wantTimeout(t *testing.T, size int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	begun := time.Now()
	_, err := s.post(ctx, "/fault", size)
	if err == nil || ctx.Err() != nil {
		t.Fatalf("the request has ended with %v, want an error of its connection", err)
	}
	t.Logf("after %v: %v", time.Since(begun), err)
	s.mustPost(t, "/", size)
}

func TestOnTheKernelsTCP(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: it waits ten seconds on the real clock")
	}
	const upload = 16 << 20 // more than both kernels buffer
	dropNow := func(_ *http.Request, drop func()) { drop() }
	beforeRequest := func(http2 bool) func(*testing.T) {
		return func(t *testing.T) {
			s, lab := labSite(t, http2, dropNow)
			s.mustPost(t, "/", 1)
			lab.DropStreams(clientSide, serverSide)
			s.wantTimeout(t, 1)
		}
	}
	shortOutage := func(roundTrip time.Duration) func(*testing.T) {
		return func(t *testing.T) {
			s, lab := labSite(t, false, dropNow)
			lab.Break(netlab.Fault{From: clientSide, To: serverSide, Link: netlab.Link{Delay: roundTrip}})
			s.mustPost(t, "/", 1)
			time.Sleep(probeAfter - probeEvery/2)
			heal := lab.Break(netlab.Fault{From: clientSide, To: serverSide, Link: netlab.Link{Cut: true}})
			defer time.AfterFunc(4*time.Second, heal).Stop()
			s.mustPost(t, "/", 1)
		}
	}
	var all sync.WaitGroup // t.Parallel would run only as many as there are cores, and these only wait
	for name, test := range map[string]func(*testing.T){
		"dropped before a request in HTTP1": beforeRequest(false),
		"dropped before a request in HTTP2": beforeRequest(true),
		"dropped before the answer": func(t *testing.T) {
			s, _ := labSite(t, false, func(_ *http.Request, drop func()) {
				time.Sleep(time.Second) // the kernel acknowledges the request, so only probes are left to notice
				drop()
			})
			s.wantTimeout(t, 1)
		},
		"a short outage after an idle time ends no request": shortOutage(0),
		// At this round trip, the kernel retransmits just before the outage ends, and then only after 7 s.
		"a short outage on a longer line ends no request": shortOutage(25 * time.Millisecond),
		"dropped during an upload": func(t *testing.T) {
			s, _ := labSite(t, true, dropNow)
			s.wantTimeout(t, upload)
		},
		"an upload that the server stops reading goes on": func(t *testing.T) {
			s, _ := labSite(t, true, func(r *http.Request, _ func()) {
				_, _ = io.CopyN(io.Discard, r.Body, 1)
				time.Sleep(maxUnacknowledged + 3*time.Second)
			})
			s.mustPost(t, "/fault", upload)
		},
		"an upload on a slow line goes on": func(t *testing.T) {
			s, lab := labSite(t, true, dropNow)
			lab.Break(netlab.Fault{From: clientSide, To: serverSide, Link: netlab.Link{Rate: 20 << 10}})
			s.mustPost(t, "/", 200<<10)
		},
	} {
		all.Go(func() { t.Run(name, test) })
	}
	all.Wait()
}
