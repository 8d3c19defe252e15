package gateway

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/gorilla/websocket"
)

// maxProxyAnswer bounds a proxy's answer to CONNECT, in bytes.
const maxProxyAnswer = 64 << 10

// useProxy makes d reach addr through the proxy that net/http would take, with the same schemes and default ports. The
// WebSocket dialer's own support for proxies isn't enough: it knows neither https nor socks5h, and panics at a refusal
// without a reason phrase.
func useProxy(d *websocket.Dialer, o Options, addr string) error {
	proxy, err := proxyFor(o, addr)
	if err != nil || proxy == nil {
		return err
	}
	if proxy.Scheme == "socks5" || proxy.Scheme == "socks5h" { // either way the proxy resolves the name
		d.Proxy = http.ProxyURL(&url.URL{Scheme: "socks5", User: proxy.User, Host: hostPort(proxy, "1080")})
		return nil
	}
	port, known := map[string]string{"http": "80", "https": "443"}[proxy.Scheme]
	if !known {
		return fmt.Errorf("proxy %s: unsupported scheme: use http, https, socks5 or socks5h", proxy.Host)
	}
	dial := d.NetDialContext
	d.NetDialContext = func(ctx context.Context, network, target string) (net.Conn, error) {
		nc, err := dial(ctx, network, hostPort(proxy, port))
		if err != nil {
			return nil, fmt.Errorf("proxy %s: %w", proxy.Host, err)
		}
		if proxy.Scheme == "https" {
			config := cmp.Or(o.TLS, new(tls.Config)).Clone()
			config.ServerName = proxy.Hostname()
			nc = tls.Client(nc, config)
		}
		if err := connect(nc, proxy.User, target); err != nil {
			_ = nc.Close()
			return nil, fmt.Errorf("proxy %s: %w", proxy.Host, err)
		}
		return nc, nil
	}
	return nil
}

// proxyFor returns the proxy that leads to addr, or nil.
func proxyFor(o Options, addr string) (*url.URL, error) {
	u, err := url.Parse(addr)
	if err != nil {
		return nil, err
	}
	u.Scheme = strings.Replace(u.Scheme, "ws", "http", 1)
	return o.Proxy(&http.Request{URL: u})
}

func hostPort(u *url.URL, port string) string {
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
}

// connect asks an HTTP proxy for a tunnel to target. Nothing follows the answer before the client has
// spoken, so no byte is lost in the reader's buffer.
func connect(nc net.Conn, user *url.Userinfo, target string) error {
	req := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: target}, Host: target, Header: http.Header{}}
	if user != nil {
		password, _ := user.Password()
		login := base64.StdEncoding.EncodeToString([]byte(user.Username() + ":" + password))
		req.Header.Set("Proxy-Authorization", "Basic "+login)
	}
	if err := req.Write(nc); err != nil {
		return err
	}
	res, err := http.ReadResponse(bufio.NewReader(io.LimitReader(nc, maxProxyAnswer)), req)
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("CONNECT failed with status %d %s", res.StatusCode, http.StatusText(res.StatusCode))
	}
	return nil
}
