//go:build linux

package setup

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	nginx = "/usr/sbin/nginx"
	// The laptop's nginx has the manual's configuration at one address, and nginx's defaults at the other.
	manualProxy  = "127.0.0.1:80"
	defaultProxy = "127.0.0.1:81"
	hookEvery    = 200 * time.Millisecond
)

// nginxFrame stands for a distribution's nginx.conf. It takes the manual's configuration.
const nginxFrame = `daemon off; master_process off; pid nginx.pid;
events {}
http {
	access_log off;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	upstream defaults { server 10.0.0.1:8080; server 10.0.0.2:8080; server 10.0.0.3:8080; }
	server { listen 81; location / { proxy_pass http://defaults; } }
	%s
}`

// startProxies changes nothing in the manual's configuration but the servers' addresses.
func (s *site) startProxies() {
	page, err := os.ReadFile("../../docs/machines.md")
	must(s.t, err)
	printed := regexp.MustCompile("(?s)```nginx\n(.*?)```").FindSubmatch(page)
	if printed == nil {
		s.t.Fatal("machines.md has no configuration for nginx")
	}
	config := fmt.Sprintf(nginxFrame, printed[1])
	for i, m := range s.Servers {
		config = strings.ReplaceAll(config, fmt.Sprint("10.0.0.", i+1), m.Addr.String())
	}
	dir := s.t.TempDir()
	must(s.t, os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(config), 0o600))
	proxy := s.begin("exec " + nginx + " -e stderr -c nginx.conf -p " + dir)
	wait.For(s.t, "nginx", func() error {
		err := s.hook(http.MethodPost, manualProxy, rand.Text(), hookTimeout)
		return wait.That(err == nil, "%v: %s", err, proxy.Log())
	})
}

// sendHooks sends web hooks to both proxies until there are enough. It returns how many failed at the manual's.
func (s *site) sendHooks(when string, areEnough func(sent int) bool) int64 {
	failed := map[string]*atomic.Int64{manualProxy: {}, defaultProxy: {}}
	var all sync.WaitGroup
	pace := time.NewTicker(hookEvery)
	defer pace.Stop()
	sent := 0
	for ; !areEnough(sent); sent++ {
		for proxy, count := range failed {
			all.Go(func() {
				if s.hook(http.MethodPost, proxy, rand.Text(), hookTimeout) != nil {
					count.Add(1)
				}
			})
		}
		<-pace.C
	}
	all.Wait()
	s.t.Logf("FIGURE %s: of %d web hooks, %d failed with the manual's nginx, and %d with its defaults",
		when, sent, failed[manualProxy].Load(), failed[defaultProxy].Load())
	return failed[manualProxy].Load()
}

// staysReachable counts the web hooks that fail during a change, and asserts that none fails once that is over.
func (s *site) staysReachable(what string, change func()) {
	s.t.Helper()
	var during sync.WaitGroup
	defer during.Wait()
	changing, end := context.WithCancel(s.t.Context())
	defer end()
	during.Go(func() { s.sendHooks("during "+what, func(int) bool { return changing.Err() != nil }) })
	change()
	end()
	if failed := s.sendHooks("after "+what, func(sent int) bool { return sent == 70 }); failed > 0 {
		s.t.Errorf("%d web hooks failed after %s", failed, what)
	}
}

// deliveries counts how often each web hook has reached the bot, on any server.
func (s *site) deliveries() map[string]int {
	counts := map[string]int{}
	for _, m := range s.Servers {
		text, _ := os.ReadFile(m.Path("/opt/bot/delivered.log")) // the bot may never have run there
		for vote := range strings.FieldsSeq(string(text)) {
			counts[vote]++
		}
	}
	return counts
}

func TestTheManualsProxyFollowsTheBot(t *testing.T) {
	s := newVoteSite(t, nginx)
	home := s.Servers[0]
	s.run(0, s.firstSetup(three+python))
	s.startProxies()

	// The bot has taken these when its machine is lost. Their senders wait for longer than nginx does.
	var stuck sync.WaitGroup
	for _, method := range []string{http.MethodPost, http.MethodGet} {
		stuck.Go(func() { _ = s.hook(method, manualProxy, "stuck"+method, 70*time.Second) }) // it gets no answer
		wait.Until(t, "a web hook that is stuck", func() bool { return s.deliveries()["stuck"+method] > 0 })
	}
	s.staysReachable("the loss of the home", func() {
		home.PowerOff()
		s.comesTo("b", "c")
	})
	stuck.Wait()
	s.staysReachable("the return", func() {
		must(t, home.Boot())
		s.comesTo("a")
	})
	s.staysReachable("a stop of the home's node", func() {
		s.on(home, "systemctl stop botnode")
		s.comesTo("b", "c")
	})
	for vote, times := range s.deliveries() {
		if times > 1 {
			t.Errorf("the web hook %s was delivered %d times", vote, times)
		}
	}
}
