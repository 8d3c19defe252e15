package process

import (
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/node"
)

// options are those of a node without a cluster, which therefore never connects to Discord.
func options(t *testing.T) Options {
	seed := fsm.DefaultConfig()
	seed.API = "http://" + testproc.FreeAddr(t)
	return Options{
		Node: node.Options{
			ID: "joe", DataDir: t.TempDir(), ClusterAddr: testproc.FreeAddr(t), Logger: zap.NewNop(),
			Fatal: func(err error) { t.Error(err) },
			Bots:  []*node.Bot{{Name: "default", Token: "token", Seed: seed}},
		},
		Admin:       Endpoint{Addr: testproc.FreeAddr(t)},
		Proxy:       Endpoint{Addr: testproc.FreeAddr(t)},
		Metrics:     true,
		MetricsAddr: testproc.FreeAddr(t),
	}
}

// assertReleased fails if a port or the data directory is still taken.
func assertReleased(t *testing.T, o Options) {
	t.Helper()
	p, err := New(o)
	if err != nil {
		t.Fatalf("the next process: %v", err)
	}
	if err := p.Kill(); err != nil {
		t.Error(err)
	}
}

func TestFailedNewReleasesEverything(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for name, tt := range map[string]struct {
		change func(*Options)
		want   string
	}{
		"proxy port":   {func(o *Options) { o.Proxy.Addr = taken.Addr().String() }, "in use"},
		"metrics port": {func(o *Options) { o.MetricsAddr = taken.Addr().String() }, "in use"},
		"admin cert":   {func(o *Options) { o.Admin.CertFile = "missing.pem" }, "--http-tls-cert"},
		"proxy cert":   {func(o *Options) { o.Proxy.CertFile = "missing.pem" }, "--proxy-tls-cert"},
		"prepare": {func(o *Options) {
			o.Prepare = func(*node.Options) error { return errors.New("disk full") }
		}, "disk full"},
	} {
		t.Run(name, func(t *testing.T) {
			good := options(t)
			bad := good
			tt.change(&bad)
			if _, err := New(bad); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Fatalf("got %v, want %q", err, tt.want)
			}
			assertReleased(t, good)
		})
	}
}

func TestEveryStopReleasesEverything(t *testing.T) {
	stop := func(p *Process) error { return p.Stop(t.Context()) }
	for name, end := range map[string]func(*Process) error{
		"stop":           stop,
		"kill":           (*Process).Kill,
		"all one by one": func(p *Process) error { return errors.Join(p.CloseServers(), stop(p), p.Kill()) },
	} {
		t.Run(name, func(t *testing.T) {
			o := options(t)
			p, err := New(o)
			if err != nil {
				t.Fatal(err)
			}
			if err := p.Start(); err != nil {
				t.Fatal(err)
			}
			for _, addr := range []string{p.AdminAddr(), o.MetricsAddr} {
				res, err := http.Get("http://" + addr + "/metrics")
				if err != nil || res.StatusCode != http.StatusOK {
					t.Fatalf("%s: %v, %v", addr, res, err)
				}
				_ = res.Body.Close()
			}
			if err := end(p); err != nil {
				t.Error(err)
			}
			assertReleased(t, o)
		})
	}
}
