package cli

import (
	"context"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/pause"
)

const (
	// progressEvery is how often a deploy's progress is polled.
	progressEvery = 50 * time.Millisecond
	// answerWait is how long a node may take for a short request before the next node is asked.
	answerWait = 5 * time.Second
	// nextNodeAfter is the pause before that.
	nextNodeAfter = 200 * time.Millisecond
)

// nodeRequest has to be safe to repeat.
type nodeRequest func(context.Context, *api.Client) error

// anyNode keeps a command going when its node dies, at another node or when that one is back. As with follower, every
// error ends the command until the node has answered once.
type anyNode struct {
	*printer
	client  api.Client
	reached bool
	urls    []string      // of all nodes, the one in use first
	listed  chan struct{} // closed when urls is complete
}

// newAnyNode lists the nodes in the background, which takes a while if one of them is cut off.
func newAnyNode(ctx context.Context, p *printer, c *api.Client) (n *anyNode, stop func()) {
	n = &anyNode{printer: p, client: *c, listed: make(chan struct{})}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	go func() {
		defer close(n.listed)
		st, _ := c.Status(ctx, false) // without it, the one node has to do
		n.urls = nodeURLs(c.BaseURL, &st)
	}()
	return n, func() {
		cancel()
		<-n.listed
	}
}

// nodeURLs returns own, and the other nodes that can be reached in the same way. The token must go neither to a port
// of this machine that only means something on another, nor over the network in the clear when it didn't before.
func nodeURLs(own string, st *api.Status) []string {
	urls := []string{own}
	u, err := url.Parse("//" + strings.TrimPrefix(strings.TrimPrefix(own, "http://"), "https://"))
	if err != nil {
		return urls
	}
	local := admin.Loopback(u.Hostname())
	direct := slices.ContainsFunc(st.Nodes, func(n api.Node) bool { // and not through a tunnel
		return n.ID == st.ID && strings.HasSuffix(n.HTTPAddr, ":"+u.Port())
	})
	for _, n := range st.Nodes {
		host, port, err := net.SplitHostPort(n.HTTPAddr)
		machine, _, _ := net.SplitHostPort(n.ClusterAddr)
		if net.ParseIP(host).IsUnspecified() {
			host = machine
		}
		alike := admin.Loopback(host) == local && (!local || admin.Loopback(machine))
		if err == nil && n.ID != st.ID && direct && alike {
			urls = append(urls, withSameScheme(own, net.JoinHostPort(host, port)))
		}
	}
	return urls
}

// ask makes a short request.
func (n *anyNode) ask(ctx context.Context, request nodeRequest) error {
	wait := readTimeout
	if n.reached {
		wait = answerWait
	}
	return n.repeat(ctx, func(ctx context.Context, c *api.Client) error {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		wait += time.Second // the line may only be slow
		return request(ctx, c)
	})
}

// upload makes a request that takes as long as it needs, while its node answers others and has a quorum.
func (n *anyNode) upload(ctx context.Context, request nodeRequest) error {
	return n.repeat(ctx, func(ctx context.Context, c *api.Client) error {
		ctx, cancel := context.WithCancel(ctx)
		silent := make(chan error)
		go func() {
			err := awaitSilence(ctx, c)
			cancel()
			silent <- err
		}()
		err := request(ctx, c)
		cancel()
		if why := <-silent; errors.Is(err, context.Canceled) {
			return why
		}
		return err
	})
}

func awaitSilence(ctx context.Context, c *api.Client) (err error) {
	for err == nil {
		if err = pause.For(ctx, time.Second); err == nil {
			once, cancel := context.WithTimeout(ctx, 2*answerWait)
			_, err = c.Releases().Progress(once, 0)
			cancel()
		}
	}
	return err
}

func (n *anyNode) repeat(ctx context.Context, request nodeRequest) error {
	for first := true; ; first = false {
		err := request(ctx, &n.client)
		if err == nil {
			n.reached = true
			return nil
		}
		passing := errs.ExitCode(err) == errs.ExitUnknown || errors.Is(err, errs.ErrNotInCluster)
		if !n.reached || !passing || ctx.Err() != nil {
			return err
		}
		if first {
			n.warnf("%s; trying again\n", visible(err.Error()))
		}
		<-n.listed
		n.urls = append(n.urls[1:], n.urls[0])
		n.client.BaseURL = n.urls[0]
		if err := pause.For(ctx, nextNodeAfter); err != nil {
			return err
		}
	}
}
