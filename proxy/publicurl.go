package proxy

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
)

// PublicURL normalizes the address that is advertised to clients: http and https become ws and wss, and
// nothing may follow the host. "" stays "".
func PublicURL(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return "", errors.New("must be a URL such as wss://bots.example.org")
	}
	scheme, ok := map[string]string{"http": "ws", "ws": "ws", "https": "wss", "wss": "wss"}[strings.ToLower(u.Scheme)]
	switch {
	case !ok:
		return "", errors.New("the URL must start with wss://, ws://, https:// or http://")
	case u.User != nil:
		return "", errors.New("the URL must not contain a user name or password")
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "":
		return "", errors.New("the URL must not have a path, query or fragment: the proxy is served at the root")
	}
	return scheme + "://" + u.Host, nil
}

// gatewayURL returns the gateway's address for a client: the public address, or else the address at which
// the client reached this node.
func (s *Server) gatewayURL(r *http.Request) string {
	if client, _ := s.keys.Lookup(r.Header.Get("Authorization")); client.Copy != 0 || client.IsExec {
		return s.workerURL(r)
	}
	if s.o.PublicURL != "" {
		return s.o.PublicURL
	}
	scheme := "ws://"
	if s.o.TLS {
		scheme = "wss://"
	}
	if plainHost(r.Host) {
		return scheme + r.Host
	}
	return scheme + s.Addr().String()
}

// workerURL returns the gateway's address for a worker. A worker always connects without TLS to a loopback port: that
// of this node, or that of a supervisor which forwards to this node.
func (s *Server) workerURL(r *http.Request) string {
	if plainHost(r.Host) {
		return "ws://" + r.Host
	}
	return "ws://" + s.Addr().String()
}

// plainHost reports whether a Host header is a host, with or without a port.
func plainHost(host string) bool {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]"
	return host != "" && strings.Trim(host, plain) == ""
}
