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
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

const (
	// progressEvery is how often a deploy's progress is polled.
	progressEvery = 50 * time.Millisecond
	// answerWait is how long a node may take for a short request before the next node is asked.
	answerWait = 5 * time.Second
	// nextNodeAfter is the pause between a failed request and the attempt at the next node.
	nextNodeAfter = 200 * time.Millisecond
)

// nodeRequest is a request to one node. It has to be safe to repeat, because anyNode sends it again after a failure.
type nodeRequest func(context.Context, *api.Client) error

// anyNode keeps a long command, such as a deploy, going when the node that it talks to dies. It repeats the failed
// request at each node of the cluster in turn, including the first, until a node answers. Before the first answer, any
// error ends the command, because the address is then more likely to be wrong than the node to have died.
type anyNode struct {
	*printer
	client api.Client
	// reached says that a request has succeeded.
	reached bool
	urls    []string      // the admin APIs of all nodes; the first is in use
	listed  chan struct{} // closed when urls is complete
}

// newAnyNode returns an anyNode that begins at the node of c. It lists the other nodes in the background, because the
// listing takes a while if a node is cut off.
func newAnyNode(ctx context.Context, p *printer, c *api.Client) (n *anyNode, stop func()) {
	n = &anyNode{printer: p, client: *c, listed: make(chan struct{})}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	go func() {
		defer close(n.listed)
		st, _ := c.Status(ctx, false) // after an error, only the first node is known
		n.urls = nodeURLs(c.BaseURL, &st)
	}()
	return n, func() {
		cancel()
		<-n.listed
	}
}

// nodeURLs returns own, the URL in use, followed by the URLs of the other nodes that can be reached in the same way.
// The admin token is sent to these URLs, so two kinds of address are left out: another machine's loopback address,
// which here would be some other program's port; and, if own is a loopback address, any address on the network, where
// the token might travel unencrypted.
func nodeURLs(own string, st *api.Status) []string {
	urls := []string{own}
	u, err := url.Parse("//" + strings.TrimPrefix(strings.TrimPrefix(own, "http://"), "https://"))
	if err != nil {
		return urls
	}
	ownIsLoopback := admin.Loopback(u.Hostname())
	// If the node reports another port than own has, it is reached through a tunnel, and the others may be unreachable.
	withoutTunnel := slices.ContainsFunc(st.Nodes, func(n api.Node) bool {
		return n.ID == st.ID && strings.HasSuffix(n.HTTPAddr, ":"+u.Port())
	})
	for _, n := range st.Nodes {
		host, port, err := net.SplitHostPort(n.HTTPAddr)
		machine, _, _ := net.SplitHostPort(n.ClusterAddr)
		if net.ParseIP(host).IsUnspecified() {
			host = machine
		}
		reachedAlike := !admin.Loopback(host)
		if ownIsLoopback {
			reachedAlike = admin.Loopback(host) && admin.Loopback(machine)
		}
		if err == nil && n.ID != st.ID && withoutTunnel && reachedAlike {
			urls = append(urls, withSameScheme(own, net.JoinHostPort(host, port)))
		}
	}
	return urls
}

// ask makes a request that a node answers quickly. If the answer doesn't come in time, ask tries the next node.
func (n *anyNode) ask(ctx context.Context, request nodeRequest) error {
	wait := readTimeout
	if n.reached {
		wait = answerWait
	}
	return n.repeat(ctx, func(ctx context.Context, c *api.Client) error {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		wait += time.Second // the network may just be slow, so the next attempt gets more time
		return request(ctx, c)
	})
}

// upload makes a request that may take any length of time. Meanwhile it polls the same node, and moves the request to
// the next node if the node stops answering or loses its quorum.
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

// awaitSilence polls a node once a second, and returns the error of the first poll that fails.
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

// repeat sends a request to one node after the other, until the request succeeds or fails for a lasting reason.
func (n *anyNode) repeat(ctx context.Context, request nodeRequest) error {
	for first := true; ; first = false {
		err := request(ctx, &n.client)
		if err == nil {
			n.reached = true
			return nil
		}
		if !n.reached || !isTemporary(err) || ctx.Err() != nil {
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

// isTemporary reports whether a request that failed with err may succeed later, or at another node.
func isTemporary(err error) bool {
	return errs.ExitCode(err) == errs.ExitUnknown || errors.Is(err, errs.ErrNotInCluster)
}
