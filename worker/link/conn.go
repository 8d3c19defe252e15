package link

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

const (
	// maxLine bounds a message, in bytes.
	maxLine = 1 << 20
	// writeTimeout bounds a write, and the upgrade.
	writeTimeout = 10 * time.Second
)

// Conn is one end of a link: a connection on which each line is a Message in JSON. Send is safe for concurrent use, and
// Receive isn't.
type Conn struct {
	conn  net.Conn
	lines *bufio.Scanner
	mu    sync.Mutex // held while a line is written
}

// newConn returns a link that reads from r, which may have buffered bytes of conn during the upgrade.
func newConn(conn net.Conn, r io.Reader) *Conn {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxLine)
	return &Conn{conn: conn, lines: lines}
}

// RefusedError is the HTTP response with which a node has refused to open a link.
type RefusedError struct {
	Status int
	Text   string
}

// Error implements error.
func (e *RefusedError) Error() string { return fmt.Sprintf("%s (status %d)", e.Text, e.Status) }

// Open asks a node for a link, on a connection to the node's proxy port. path is one of the paths of links, and key
// authenticates the caller. After an error, the caller has to close conn.
func Open(conn net.Conn, host, path, key string) (*Conn, error) {
	req := &http.Request{Method: http.MethodGet, URL: &url.URL{Path: path}, Host: host, Header: http.Header{
		"Authorization": {"Bot " + key}, "Connection": {"Upgrade"}, "Upgrade": {Protocol},
	}}
	if err := errors.Join(conn.SetDeadline(time.Now().Add(writeTimeout)), req.Write(conn)); err != nil {
		return nil, err
	}
	r := bufio.NewReader(conn)
	res, err := http.ReadResponse(r, req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode != http.StatusSwitchingProtocols {
		text, _ := io.ReadAll(io.LimitReader(res.Body, 1024)) // if this fails, the status alone will do
		return nil, &RefusedError{Status: res.StatusCode, Text: strings.TrimSpace(string(text))}
	}
	return newConn(conn, r), conn.SetDeadline(time.Time{})
}

// Accept is the node's side of Open: it upgrades a request to a link. After an error, the caller must not write to w.
func Accept(w http.ResponseWriter, r *http.Request) (*Conn, error) {
	if !strings.EqualFold(r.Header.Get("Upgrade"), Protocol) {
		w.Header().Set("Upgrade", Protocol)
		http.Error(w, "this endpoint is internal: botnode uses it to control workers", http.StatusUpgradeRequired)
		return nil, errors.New("link: not an HTTP upgrade request")
	}
	conn, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, "this endpoint requires HTTP/1.1", http.StatusHTTPVersionNotSupported)
		return nil, err
	}
	const answer = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + Protocol + "\r\n\r\n"
	_ = conn.SetDeadline(time.Time{}) // if this fails, so does the write
	if _, err := io.WriteString(conn, answer); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return newConn(conn, rw.Reader), nil
}

// Send writes a message.
func (c *Conn) Send(m Message) error { return c.send(m, time.Now().Add(writeTimeout)) }

// SendWithoutTimeout is Send for a peer that may be blocked for long, and still has to get the message.
func (c *Conn) SendWithoutTimeout(m Message) error { return c.send(m, time.Time{}) }

func (c *Conn) send(m Message, deadline time.Time) error {
	line, err := json.Marshal(m)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.conn.SetWriteDeadline(deadline) // if this fails, so does the write
	_, err = c.conn.Write(append(line, '\n'))
	return err
}

// Receive reads the next message, and fails if none comes within the given time. If within is 0, it waits without a
// limit. After an error the link is unusable.
func (c *Conn) Receive(within time.Duration) (m Message, err error) {
	var deadline time.Time
	if within > 0 {
		deadline = time.Now().Add(within)
	}
	_ = c.conn.SetReadDeadline(deadline) // if this fails, so does the read
	if !c.lines.Scan() {
		if err := c.lines.Err(); err != nil {
			return m, err
		}
		return m, io.EOF
	}
	err = json.Unmarshal(c.lines.Bytes(), &m)
	return m, err
}

// Close closes the link.
func (c *Conn) Close() error { return c.conn.Close() }
