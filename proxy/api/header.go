package api

import (
	"maps"
	"net/http"
	"strings"

	"github.com/botnode/botnode/worker/link"
)

// hopByHop are the headers that apply to a single connection (RFC 9110, 7.6.1).
var hopByHop = []string{
	"Connection", "Keep-Alive", "Proxy-Connection", "Proxy-Authenticate",
	"Proxy-Authorization", "Te", "Trailer", "Transfer-Encoding", "Upgrade",
}

// notForDiscord are the request headers that are meant for the proxy or reveal the client's origin.
var notForDiscord = []string{
	"Authorization", "Cookie", "Expect", "Host", "Origin", "Referer", "Forwarded", "Via", "X-Real-Ip",
	headerMaxWait, headerIdempotency, headerTimeout, link.HeaderEvent,
}

// notForClients are the response headers about Discord's own host, which a client would apply to the proxy's.
var notForClients = []string{
	"Set-Cookie", "Alt-Svc", "Strict-Transport-Security", "Nel", "Report-To", "Reporting-Endpoints", "Location",
}

// requestHeader returns the headers that go on to Discord.
func requestHeader(h http.Header) http.Header {
	out := h.Clone()
	dropHeaders(out, notForDiscord)
	for name := range out {
		if strings.HasPrefix(name, "X-Forwarded-") || strings.HasPrefix(name, "Cf-") {
			delete(out, name)
		}
	}
	return out
}

// copyResponseHeader copies the headers that go on to the client.
func copyResponseHeader(dst, src http.Header) {
	src = src.Clone()
	dropHeaders(src, notForClients)
	maps.Copy(dst, src)
}

// dropHeaders drops the hop-by-hop headers, those that Connection lists, and those in names.
func dropHeaders(h http.Header, names []string) {
	for _, line := range h.Values("Connection") {
		for name := range strings.SplitSeq(line, ",") {
			h.Del(strings.TrimSpace(name))
		}
	}
	for _, name := range hopByHop {
		h.Del(name)
	}
	for _, name := range names {
		h.Del(name)
	}
}
