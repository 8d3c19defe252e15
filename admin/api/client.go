package api

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"

	"github.com/botnode/botnode/admin/internal/wire"
)

// maxResponse bounds an answer that the client holds in memory.
const maxResponse = 64 << 20

// Client calls a node's admin API. Its errors match this package's sentinels: ErrUnreachable if nothing was done,
// ErrUnknownOutcome if a command was sent but not answered, and otherwise the error that the node returned.
type Client struct {
	// BaseURL is "http://host:port"; the scheme may be left out.
	BaseURL string
	Token   string
	// Bot is the bot that requests refer to; it may be "" if there is only one.
	Bot string
	// HTTP is the client used, nil for http.DefaultClient. Requests are
	// bounded by their contexts.
	HTTP *http.Client
}

// call is one request.
type call struct {
	method, path string
	query        url.Values
	header       http.Header
	body         []byte
	stream       io.Reader // replaces body if set
	size         int64     // length of stream
	accept       string
}

func (c *Client) url(r call) (string, error) {
	base := c.BaseURL
	if !strings.Contains(base, "://") {
		base = "http://" + base
	}
	u, err := url.Parse(base)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Host == "" {
		return "", WithHint(fmt.Errorf("%w: invalid HTTP API address %q", ErrBadRequest, c.BaseURL),
			"use --http http://HOST:PORT")
	}
	q := r.query
	if q == nil {
		q = url.Values{}
	}
	if c.Bot != "" {
		q.Set("bot", c.Bot)
	}
	u = u.JoinPath(r.path)
	u.RawQuery = q.Encode()
	return u.String(), nil
}

// open sends a request and returns the response if its status is 2xx.
func (c *Client) open(ctx context.Context, r call) (*http.Response, error) {
	to, err := c.url(r)
	if err != nil {
		return nil, err
	}
	var body io.Reader = bytes.NewReader(r.body)
	if r.stream != nil {
		body = r.stream
	}
	req, err := http.NewRequestWithContext(ctx, r.method, to, body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	if r.stream != nil {
		req.ContentLength = r.size
	}
	maps.Copy(req.Header, r.header)
	if r.accept != "" {
		req.Header.Set("Accept", r.accept)
	}
	if c.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
	res, err := c.httpClient().Do(req)
	if err != nil {
		return nil, c.transportError(r, err)
	}
	if res.StatusCode/100 == 2 {
		return res, nil
	}
	defer func() { _ = res.Body.Close() }()
	return nil, c.responseError(res)
}

func (c *Client) httpClient() *http.Client { return cmp.Or(c.HTTP, http.DefaultClient) }

// transportError classifies the error of a request that got no response.
func (c *Client) transportError(r call, err error) error {
	var dial *net.OpError
	reading := r.method == http.MethodGet || r.method == http.MethodHead
	dialFailed := errors.As(err, &dial) && dial.Op == "dial"
	notSent := dialFailed || errors.Is(err, syscall.ECONNREFUSED)
	if ue, ok := errors.AsType[*url.Error](err); ok {
		err = ue.Err // the URL is in the message already
	}
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, ErrUnreachable): // a transport that goes through ssh has said where it tried, and why it failed
		return err
	case tlsHint(err) != "":
		return WithHint(fmt.Errorf("%w at %s: %w", ErrUnreachable, c.BaseURL, err), tlsHint(err))
	case reading || notSent:
		return WithHint(fmt.Errorf("%w at %s: %w", ErrUnreachable, c.BaseURL, err),
			"is the node running? To ask another node, pass its --http-addr as --http (or BOTNODE_HTTP), "+
				"as in `--http http://127.0.0.1:7202`")
	}
	return WithHint(fmt.Errorf("%w: no response from %s: %w", ErrUnknownOutcome, c.BaseURL, err),
		"check `botnode status` to see whether the command took effect")
}

// tlsHint returns a hint if err is an untrusted certificate or a server without TLS, else "". In
// those cases nothing was sent.
func tlsHint(err error) string {
	var unknown x509.UnknownAuthorityError
	var host x509.HostnameError
	switch {
	case errors.As(err, &unknown):
		return "pass the CA certificate with --http-ca FILE (or BOTNODE_HTTP_CA); " +
			"to print the cluster's CA certificate, run `botnode tls ca` on a node's machine"
	case errors.As(err, &host):
		return "use an address listed in the node's certificate: its --http-addr, --cluster-addr or --advertise-addr"
	case errors.Is(err, http.ErrSchemeMismatch):
		return "the node doesn't serve TLS at this address: use --http http://HOST:PORT"
	}
	return ""
}

func (c *Client) responseError(res *http.Response) error {
	body, _ := io.ReadAll(io.LimitReader(res.Body, 1<<16)) // a partial body will do
	var e struct {
		Error *APIError `json:"error"`
	}
	if err := json.Unmarshal(body, &e); err != nil || e.Error == nil || e.Error.Code == "" {
		if strings.Contains(string(body), "HTTP request to an HTTPS server") {
			return WithHint(fmt.Errorf("%w: %s requires TLS", ErrBadRequest, c.BaseURL),
				"use --http https://HOST:PORT, and --http-ca if the cluster uses its own CA certificate")
		}
		return WithHint(fmt.Errorf("%s responded with %s and doesn't look like a botnode node", c.BaseURL, res.Status),
			"check --http")
	}
	e.Error.Status = res.StatusCode
	return e.Error
}

// do sends a request and reads the answer into out, unless that is nil.
func (c *Client) do(ctx context.Context, r call, out any) error {
	_, err := c.doHeader(ctx, r, out)
	return err
}

func (c *Client) doHeader(ctx context.Context, r call, out any) (http.Header, error) {
	res, err := c.open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	b, err := io.ReadAll(io.LimitReader(res.Body, maxResponse+1))
	if err != nil {
		return nil, c.transportError(r, err)
	}
	if len(b) > maxResponse {
		return nil, fmt.Errorf("the response from %s exceeds %d MiB", c.BaseURL, maxResponse>>20)
	}
	if raw, ok := out.(*json.RawMessage); ok {
		*raw = b
		return res.Header, nil
	}
	if out != nil {
		if err := json.Unmarshal(b, out); err != nil {
			return nil, fmt.Errorf("can't decode the response from %s: %w", c.BaseURL, err)
		}
	}
	return res.Header, nil
}

func (c *Client) get(ctx context.Context, path string, query url.Values, out any) error {
	return c.do(ctx, call{method: http.MethodGet, path: "/v1" + path, query: query}, out)
}

func (c *Client) command(ctx context.Context, method, path string, body any) error {
	var b []byte
	if body != nil {
		var err error
		if b, err = json.Marshal(body); err != nil {
			return err
		}
	}
	return c.do(ctx, call{method: method, path: "/v1" + path, body: b}, nil)
}

// post sends what as JSON and decodes the response into out.
func (c *Client) post(ctx context.Context, path string, what, out any) error {
	body, err := json.Marshal(what)
	if err != nil {
		return err
	}
	return c.do(ctx, call{method: http.MethodPost, path: "/v1" + path, body: body}, out)
}

// download writes an answer's body to w.
func (c *Client) download(ctx context.Context, r call, w io.Writer) (int64, error) {
	res, err := c.open(ctx, r)
	if err != nil {
		return 0, err
	}
	defer func() { _ = res.Body.Close() }()
	n, err := io.Copy(w, res.Body)
	if err != nil {
		return n, c.transportError(r, err)
	}
	return n, nil
}

// page reads a page of a list, and returns the cursor of the next one.
func (c *Client) page(
	ctx context.Context, path string, q url.Values, cursor string, limit int, out any,
) (next string, err error) {
	h, err := c.pageHeader(ctx, path, q, cursor, limit, out)
	return h.Get(wire.CursorHeader), err
}

func (c *Client) pageHeader(
	ctx context.Context, path string, q url.Values, cursor string, limit int, out any,
) (http.Header, error) {
	if cursor != "" {
		q.Set("cursor", cursor)
	}
	if limit > 0 {
		q.Set("limit", strconv.Itoa(limit))
	}
	return c.doHeader(ctx, call{method: http.MethodGet, path: "/v1" + path, query: q}, out)
}
