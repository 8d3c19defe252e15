package remote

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
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

const (
	// ProgressEvery is how often a deploy's progress is polled.
	ProgressEvery = 50 * time.Millisecond
	// AnswerWait is how long a node may take for a short request before the next node is asked.
	AnswerWait = 5 * time.Second
	// NextNodeAfter is the pause between a failed request and the attempt at the next node.
	NextNodeAfter = 200 * time.Millisecond
)

// NodeRequest is a request to one node. It has to be safe to repeat, because AnyNode sends it again after a failure.
type NodeRequest func(context.Context, *api.Client) error

// AnyNode keeps a long command, such as a deploy, going when the node that it talks to dies. It repeats the failed
// request at each node of the cluster in turn, including the first, until a node answers. Before the first answer, any
// error ends the command, because the address is then more likely to be wrong than the node to have died.
type AnyNode struct {
	*terminal.Printer
	Client api.Client
	// Reached says that a request has succeeded.
	Reached bool
	urls    []string      // the admin APIs of all nodes; the first is in use
	listed  chan struct{} // closed when urls is complete
}

// NewAnyNode returns an AnyNode that begins at the node of c. It lists the other nodes in the background, because the
// listing takes a while if a node is cut off.
func NewAnyNode(ctx context.Context, p *terminal.Printer, c *api.Client) (n *AnyNode, stop func()) {
	n = &AnyNode{Printer: p, Client: *c, listed: make(chan struct{})}
	ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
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

// Ask makes a request that a node answers quickly. If the answer doesn't come in time, ask tries the next node.
func (n *AnyNode) Ask(ctx context.Context, request NodeRequest) error {
	wait := ReadTimeout
	if n.Reached {
		wait = AnswerWait
	}
	return n.repeat(ctx, func(ctx context.Context, c *api.Client) error {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		wait += time.Second // the network may just be slow, so the next attempt gets more time
		return request(ctx, c)
	})
}

// Upload makes a request that may take any length of time. Meanwhile it polls the same node, and moves the request to
// the next node if the node stops answering or loses its quorum.
func (n *AnyNode) Upload(ctx context.Context, request NodeRequest) error {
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
			once, cancel := context.WithTimeout(ctx, 2*AnswerWait)
			_, err = c.Releases().Progress(once, 0)
			cancel()
		}
	}
	return err
}

// repeat sends a request to one node after the other, until the request succeeds or fails for a lasting reason.
func (n *AnyNode) repeat(ctx context.Context, request NodeRequest) error {
	for first := true; ; first = false {
		err := request(ctx, &n.Client)
		if err == nil {
			n.Reached = true
			return nil
		}
		if !n.Reached || !IsTemporary(err) || ctx.Err() != nil {
			return err
		}
		if first {
			n.Warnf("%s; trying again\n", terminal.Visible(err.Error()))
		}
		<-n.listed
		n.urls = append(n.urls[1:], n.urls[0])
		n.Client.BaseURL = n.urls[0]
		if err := pause.For(ctx, NextNodeAfter); err != nil {
			return err
		}
	}
}

// IsTemporary reports whether a request that failed with err may succeed later, or at another node.
func IsTemporary(err error) bool {
	return errs.ExitCode(err) == errs.ExitUnknown || errors.Is(err, errs.ErrNotInCluster)
}

// withSameScheme returns the URL of another node's API at addr. The URL uses TLS if own, the URL of the node in use,
// does. There is no fallback to plain HTTP, which would expose the token.
func withSameScheme(own, addr string) string {
	if strings.HasPrefix(own, "https://") {
		return "https://" + addr
	}
	return addr
}
