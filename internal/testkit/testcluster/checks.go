//go:build unix

package testcluster

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// refusalLimit is how long a command may take to say that it can't be done.
const refusalLimit = 10 * time.Second

// Refused asserts that a client command ends with the exit code, and that its message has the words.
func (c *Cluster) Refused(id string, code int, words []string, args ...string) {
	c.T.Helper()
	what := "botnode " + strings.Join(args, " ")
	begun := time.Now()
	res := c.CLI(id, args...)
	c.Wants(what, res.Code, code, res.Stdout+res.Stderr, words...)
	c.AtMost(what, time.Since(begun), refusalLimit)
}

// AtMost asserts that something took no longer than most. It does so only on Virtual, since on Real it would measure
// the machine's speed.
func (c *Cluster) AtMost(what string, took, most time.Duration) {
	c.T.Helper()
	if _, exact := c.System.(*Virtual); exact && took > most {
		c.T.Errorf("%s: %v, want at most %v", what, took, most)
	}
}

// KeyIs asserts what every live node has under a key; "" for nothing.
func (c *Cluster) KeyIs(key, want string) {
	c.T.Helper()
	for _, id := range c.Alive() {
		res := c.CLI(id, "kv", "get", "--linearizable", key)
		if got := strings.TrimSpace(res.Stdout); got != want || (want == "") != (res.Code == 1) {
			c.T.Errorf("%s: %s is %q (exit code %d, %s), want %q", id, key, got, res.Code, res.Stderr, want)
		}
	}
}

// WaitCount waits until a number in the store has reached want, and returns it.
func (c *Cluster) WaitCount(key string, want int) (n int) {
	c.T.Helper()
	wait.Within(c.T, "the counter "+key, 10*wait.Patience, func() error {
		var item api.KVItem
		err := c.Request(http.MethodGet, c.Alive()[0], "/v1/kv/"+key, nil, &item)
		if err == nil {
			n, err = strconv.Atoi(string(item.Value))
		}
		return cmp.Or(err, wait.That(n >= want, "it is %d, want %d", n, want))
	})
	return n
}

// Counted is WaitCount, and asserts that the number is no larger.
func (c *Cluster) Counted(key string, want int) {
	c.T.Helper()
	if n := c.WaitCount(key, want); n != want {
		c.T.Errorf("%s is %d, want %d", key, n, want)
	}
}

// Answers sends n pings and waits for as many new answers. It doesn't matter what became of earlier pings.
func (c *Cluster) Answers(n int) {
	c.T.Helper()
	from := len(c.Sim.Ledger().Posted())
	c.Must(c.Sim.StartLoad(sim.Load{Kind: "ping", Rate: float64(c.PingRate), N: n}).Wait())
	c.WaitPosted(from, n)
}

// Problem returns the problem with a code in a node's status, or the zero value.
func (c *Cluster) Problem(id, code string) api.Problem {
	c.T.Helper()
	st, err := c.StatusAt(id)
	c.Must(err)
	if i := slices.IndexFunc(st.Problems, func(p api.Problem) bool { return p.Code == code }); i >= 0 {
		return st.Problems[i]
	}
	return api.Problem{}
}

// WaitsFor waits until a node says by its status and /readyz that the bot has not started, and for whom it waits.
func (c *Cluster) WaitsFor(id string, missing ...string) {
	c.T.Helper()
	wait.For(c.T, id+" waits", func() error {
		p := c.Problem(id, "waiting_for_nodes")
		return wait.That(strings.HasSuffix(p.Message, "for "+strings.Join(missing, ", ")), "%+v", p)
	})
	err := c.Request(http.MethodGet, id, "/readyz?verbose", nil, nil)
	if err == nil || !strings.Contains(err.Error(), missing[0]) {
		c.T.Errorf("%s: /readyz: %v", id, err)
	}
}

// WaitShard waits until a shard is in a state.
func (c *Cluster) WaitShard(shard int, state string) {
	c.T.Helper()
	wait.For(c.T, fmt.Sprintf("shard %d is %s", shard, state), func() error {
		s := c.Shard(shard)
		return wait.That(s.State == state, "it is %s at %q", s.State, s.Owner)
	})
}

// CameBy asserts the kind of each shard's last take-over, and that the shard came from one of the given nodes.
func (c *Cluster) CameBy(kind string, from ...string) {
	c.T.Helper()
	for _, s := range c.Status().Shards {
		if t := s.LastTakeover; t == nil || t.Kind != kind || !slices.Contains(from, t.From) {
			c.T.Errorf("shard %d came to %s by %+v, want %s from %v", s.ID, s.Owner, t, kind, from)
		}
	}
}

// WaitRead waits until every live node has applied all that Discord has sent.
func (c *Cluster) WaitRead() {
	c.T.Helper()
	c.WaitAll("all events are applied", func(st api.Status) error {
		for _, live := range c.Sim.LiveSessions() {
			if live.Late > 0 {
				return fmt.Errorf("%s is to be told %d more events", live.ID, live.Late)
			}
			for _, s := range st.Shards {
				if s.SessionID == live.ID && s.Seq != live.Seq {
					return fmt.Errorf("shard %d is at %d of %d", s.ID, s.Seq, live.Seq)
				}
			}
		}
		return nil
	})
}

// Secure starts three nodes that speak TLS to each other, and returns the join token. Only the first is given the bot's
// token; the others get it from the cluster.
func (c *Cluster) Secure(args ...string) (joinToken string) {
	c.T.Helper()
	first := c.Token
	c.Start("joe", append([]string{"--bootstrap", "--cluster-tls"}, args...)...)
	wait.For(c.T, "a join token", func() error {
		res := c.CLI("joe", "join-token", "create")
		joinToken = strings.TrimSpace(res.Stdout)
		return wait.That(res.Code == 0, "%s", res.Stderr)
	})
	c.Token = ""
	join := []string{"--join", c.Nodes["joe"].Addr, "--join-token-file", c.File("join-token", joinToken)}
	for _, id := range []string{"mike", "robert"} {
		c.Start(id, slices.Concat(join, args)...)
	}
	c.OK("joe", "bot-token", "set", "--file", c.File("first-token", first))
	c.WaitReady()
	return joinToken
}

// AskProxy sends a request with a client key to a node's proxy, and returns the answer's status. header has pairs of a
// name and a value.
func (c *Cluster) AskProxy(id, key, method, path, body string, header ...string) (int, error) {
	n, err := c.findNode(id)
	if err != nil {
		return 0, err
	}
	url := "http://" + n.Proxy + "/api/v10" + path
	req, err := http.NewRequestWithContext(c.T.Context(), method, url, strings.NewReader(body))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Authorization", "Bot "+key)
	req.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	res, err := c.HTTP(n).Do(req)
	if err != nil {
		return 0, err
	}
	return res.StatusCode, res.Body.Close()
}

// WaitProxy waits until a node's proxy answers a client key with a status.
func (c *Cluster) WaitProxy(id, key string, want int) {
	c.T.Helper()
	wait.For(c.T, "the proxy of "+id, func() error {
		status, err := c.AskProxy(id, key, http.MethodGet, "/users/@me", "")
		return wait.That(status == want, "status %d, %v; want %d", status, err, want)
	})
}
