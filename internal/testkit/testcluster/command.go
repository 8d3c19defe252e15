//go:build unix

package testcluster

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// CLI runs a client command on a node's machine, against that node. It may be called from any goroutine.
func (c *Cluster) CLI(id string, args ...string) testproc.Result {
	c.T.Helper()
	return c.Pipe("", id, args...)
}

// Pipe is CLI with a standard input.
func (c *Cluster) Pipe(input, id string, args ...string) testproc.Result {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), 2*wait.Patience) // commands give up after one
	defer cancel()
	n, err := c.findNode(id)
	if err != nil {
		c.T.Errorf("botnode %s: %v", strings.Join(args, " "), err)
		return testproc.Result{Code: -1}
	}
	res, err := c.System.Run(ctx, n.Machine, testproc.Options{
		Path: c.Program.Path, Args: args, Stdin: input,
		Env: append(c.TrustEnv(), "BOTNODE_HTTP=http://"+n.HTTP, "BOTNODE_ADMIN_TOKEN="+c.Admin),
	})
	if err != nil {
		c.T.Errorf("botnode %s at %s: %v", strings.Join(args, " "), id, err)
		res.Code = -1
	}
	return res
}

// OK runs a client command that must succeed, and returns what it wrote.
func (c *Cluster) OK(id string, args ...string) string {
	c.T.Helper()
	res := c.CLI(id, args...)
	if res.Code != 0 {
		c.T.Fatalf("botnode %s at %s: exit code %d\n%s%s", strings.Join(args, " "), id, res.Code, res.Stdout,
			res.Stderr)
	}
	return res.Stdout
}

// Wants asserts an exit code, and words of a text.
func (c *Cluster) Wants(what string, code, wantCode int, text string, words ...string) {
	c.T.Helper()
	if code != wantCode {
		c.T.Errorf("%s: exit code %d, want %d: %s", what, code, wantCode, text)
	}
	for _, w := range words {
		if !strings.Contains(text, w) {
			c.T.Errorf("%s: no %q in: %s", what, w, text)
		}
	}
}

// Exits starts a node that is to end by itself, and returns its exit code and its log.
func (c *Cluster) Exits(n *Node) (code int, log string) {
	c.T.Helper()
	c.Launch(n)
	return c.WaitExit(n.ID), n.Proc.Log()
}

// Request sends a request to a node's API, and decodes the answer into out unless that is nil.
func (c *Cluster) Request(method, id, path string, in, out any) error {
	b, err := c.send(method, id, path, in)
	if err != nil || out == nil {
		return err
	}
	return json.Unmarshal(b, out)
}

// Get returns the body of a node's answer, such as that of /metrics.
func (c *Cluster) Get(id, path string) string {
	c.T.Helper()
	b, err := c.send(http.MethodGet, id, path, nil)
	c.Must(err)
	return string(b)
}

func (c *Cluster) send(method, id, path string, in any) ([]byte, error) {
	var body io.Reader
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return nil, err
		}
		body = bytes.NewReader(b)
	}
	n, err := c.findNode(id)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(c.T.Context(), method, "http://"+n.HTTP+path, body)
	if err != nil {
		return nil, err
	}
	if in != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if c.Admin != "" {
		req.Header.Set("Authorization", "Bearer "+c.Admin)
	}
	res, err := c.HTTP(n).Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	b, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s at %s: %s: %s", method, path, id, res.Status, b)
	}
	return b, err
}
