package tunnel

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

// The states of a host.
const (
	ready      = "ready"
	leaderless = "leaderless"
	down       = "down"
	silent     = "silent"
	dying      = "dying" // answers only the probe
)

// fakeHosts stands in for ssh and for the nodes a, b and c. A node answers with its host's name.
type fakeHosts struct {
	mu     sync.Mutex // guards what follows
	states []string
	logins int
}

func newTunnel(t *testing.T, states ...string) (*Tunnel, *fakeHosts) {
	hosts := &fakeHosts{states: states}
	tunnel := New(Node{Host: ssh.Host{Name: "a"}}, Node{Host: ssh.Host{Name: "b"}}, Node{Host: ssh.Host{Name: "c"}})
	tunnel.dial = hosts.dial
	tunnel.check = func(context.Context, Node, <-chan struct{}) error { return nil }
	t.Cleanup(tunnel.Close)
	return tunnel, hosts
}

func (f *fakeHosts) set(states ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.states = states
}

func (f *fakeHosts) state(h ssh.Host) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.states[h.Name[0]-'a']
}

func (f *fakeHosts) dial(_ context.Context, h ssh.Host, _ string) net.Conn {
	f.mu.Lock()
	f.logins++
	f.mu.Unlock()
	near, far := net.Pipe()
	go f.serve(h, far)
	return near
}

func (f *fakeHosts) serve(h ssh.Host, conn net.Conn) {
	defer conn.Close()
	for requests := bufio.NewReader(conn); ; {
		req, err := http.ReadRequest(requests)
		if err != nil || f.state(h) == down {
			return
		}
		if f.state(h) == dying && req.URL.Path != "/readyz" {
			return
		}
		if status, answers := map[string]int{ready: 200, dying: 200, leaderless: 503}[f.state(h)]; answers {
			_, _ = fmt.Fprintf(conn, "HTTP/1.1 %d\r\nContent-Length: 1\r\n\r\n%s", status, h.Name)
		}
	}
}

// post returns the name of the host that answers a request which must not be repeated.
func post(t *testing.T, tunnel *Tunnel) (string, error) { return request(t, tunnel, http.MethodPost) }

func request(t *testing.T, tunnel *Tunnel, method string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, method, URL, nil)
	res, err := tunnel.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	name, err := io.ReadAll(res.Body)
	return string(name), err
}

func TestTheFirstRequestFindsTheBestHost(t *testing.T) {
	for _, c := range []struct {
		states []string
		want   string
		after  time.Duration
		logins int
	}{
		{[]string{ready, ready, ready}, "a", 0, 1},
		{[]string{down, ready, ready}, "b", 0, 2},
		{[]string{silent, silent, ready}, "c", 2 * headStart, 3},
		{[]string{leaderless, down, ready}, "c", 0, 3},
		{[]string{down, leaderless, leaderless}, "b", 0, 3},
		{[]string{leaderless, silent, silent}, "a", waitForReady, 3},
	} {
		t.Run(strings.Join(c.states, " "), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tunnel, hosts := newTunnel(t, c.states...)
				begun := time.Now()
				got, err := post(t, tunnel)
				if got != c.want || time.Since(begun) != c.after || hosts.logins != c.logins {
					t.Errorf("%q, %v after %s and %d logins", got, err, time.Since(begun), hosts.logins)
				}
			})
		})
	}
}

func TestWithoutANodeTheErrorNamesEachHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tunnel, _ := newTunnel(t, down, silent, down)
		_, err := post(t, tunnel)
		if !errors.Is(err, errs.ErrUnreachable) {
			t.Fatal(err)
		}
		for _, line := range []string{"\n  a: ", "\n  b: no answer in time", "\n  c: "} {
			if !strings.Contains(err.Error(), line) {
				t.Errorf("%q lacks %q", err, line)
			}
		}
	})
}

func TestAfterAHostFailsTheNextRequestGoesToAnother(t *testing.T) {
	for _, failure := range []string{down, silent, leaderless} {
		t.Run(failure, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tunnel, hosts := newTunnel(t, ready, ready, ready)
				if got, err := post(t, tunnel); got != "a" {
					t.Fatal(got, err)
				}
				<-time.After(stayFor)
				hosts.set(failure, ready, ready)
				if got, err := post(t, tunnel); got == "b" || errors.Is(err, errs.ErrUnreachable) {
					t.Fatalf("a request that was sent is repeated, or is said not to have been sent: %q, %v", got, err)
				}
				begun := time.Now()
				if got, err := post(t, tunnel); got != "b" || time.Since(begun) != 0 {
					t.Errorf("%q, %v after %s", got, err, time.Since(begun))
				}
			})
		})
	}
}

func TestOnlyAReadIsRepeatedAtAnotherHost(t *testing.T) {
	for method, want := range map[string]string{http.MethodGet: "b", http.MethodPost: "", http.MethodDelete: ""} {
		synctest.Test(t, func(t *testing.T) {
			tunnel, _ := newTunnel(t, dying, ready, ready)
			if got, err := request(t, tunnel, method); got != want {
				t.Errorf("%s: %q, %v", method, got, err)
			}
		})
	}
}

func TestPollingAClusterWithoutALeaderKeepsItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tunnel, hosts := newTunnel(t, leaderless, leaderless, leaderless)
		for range 10 {
			_, _ = post(t, tunnel)
			<-time.After(stayFor / 10)
		}
		if hosts.logins != 3 {
			t.Errorf("%d logins", hosts.logins)
		}
	})
}
