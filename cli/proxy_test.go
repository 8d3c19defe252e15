//go:build unix

package cli_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestProxyThroughTheCommandLine: a node with a proxy, a key made by the command line, a client with it, and what the
// status shows. When the node stops, the client is told before its shards go.
func TestProxyThroughTheCommandLine(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		const addr = "127.0.0.1:7301"
		joe := c.found("--proxy-addr", addr)
		key := strings.TrimSpace(c.OK("joe", "client-key", "create", "web"))
		if !strings.HasPrefix(key, "MT") || strings.Count(key, ".") != 2 {
			t.Fatalf("key: %q", key)
		}
		dial := func() net.Conn {
			conn, err := c.System.Dial(t.Context(), joe.Machine, addr)
			c.Must(err)
			return conn
		}
		conn := dial()
		_, _ = fmt.Fprintf(conn, "GET /api/v10/users/@me HTTP/1.1\r\nHost: x\r\nAuthorization: Bot %s\r\n\r\n", key)
		status, text := testproc.Response(t, conn)
		c.Wants("a request", status, http.StatusOK, text, `"bot":true`)

		dialer := websocket.Dialer{NetDial: func(string, string) (net.Conn, error) { return dial(), nil }}
		ws, _, err := dialer.Dial("ws://"+addr+"/?v=10&encoding=json", nil)
		c.Must(err)
		c.Must(ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"op":2,"d":{"token":%q,"intents":1}}`, key)))
		readUpTo := func(text string) {
			for message := []byte(nil); !bytes.Contains(message, []byte(text)); c.Must(err) {
				_, message, err = ws.ReadMessage()
			}
		}
		readUpTo(`"READY"`)
		var st api.Status
		c.Must(json.Unmarshal([]byte(c.OK("joe", "status", "--json")), &st))
		if st.Nodes[0].ProxyAddr != addr || st.Nodes[0].Clients != 1 {
			t.Errorf("status: %+v", st.Nodes)
		}
		c.run("joe", "node show joe", 0, addr+", 1 client")
		c.run("joe", "status", 0, "clients")
		c.Wants("the metrics", 0, 0, c.Get("joe", "/metrics"),
			"\nbotnode_proxy_clients 1\n", `botnode_proxy_requests_total{code="2xx"} 1`)
		c.run("joe", "client-key list", 0, "web   events,rest         1")
		c.run("joe", "client-key create web", errs.ExitFailed, "revoke web")
		c.run("joe", "client-key revoke nobody", errs.ExitFailed, "not found")
		c.Term("joe")
		readUpTo(`"op":7`)
		if joe.Proc.Logged(key[strings.LastIndexByte(key, '.')+1:]) {
			t.Error("the log has the client's key")
		}
	})
}
