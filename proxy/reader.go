package proxy

import (
	"errors"
	"io"
	"net"
	"time"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
)

// maxSends is how many payloads a client may send in sendWindow
// (events/gateway.mdx, "Rate Limiting").
const (
	maxSends   = 120
	sendWindow = 60 * time.Second
)

// sends counts the payloads that a client has sent in the current sendWindow.
type sends struct {
	since time.Time
	n     int
}

// allow counts a payload, and reports whether the client is still within its limit.
func (s *sends) allow(now time.Time) bool {
	if now.Sub(s.since) >= sendWindow {
		s.since = now
		s.n = 0
	}
	s.n++
	return s.n <= maxSends
}

// read passes the client's payloads to the loop until the socket ends. It blocks while the loop is behind.
func (c *conn) read() {
	defer close(c.readerDone)
	_ = c.ws.SetReadDeadline(time.Now().Add(firstDeadline)) // never fails
	var count sends
	buf := make([]byte, 0, 512)
	for {
		p, err := c.readFrame(buf)
		in := input{}
		switch {
		case err != nil:
			in.end = readEnding(err)
		case !c.supervised.Load() && !count.allow(time.Now()): // the shard's own connection keeps Discord's limit
			in.end = closing(discord.CloseRateLimited, "more than 120 payloads in 60 seconds")
		default:
			f, err := parseFrame(p)
			if err != nil {
				in.end = c.refusePayload(discord.CloseDecodeError,
					`a payload must be a JSON object of at most 4096 bytes, with the fields "op" and "d"`)
				if in.end == nil {
					continue
				}
			}
			f.d = append([]byte(nil), f.d...) // buf is reused
			in.frame = f
		}
		if in.end == nil && in.frame.op == discord.OpHeartbeat {
			c.awaitHeartbeat()
		}
		select {
		case c.inbox <- in:
		case <-c.loopDone:
			if err != nil {
				return
			}
			continue // read on until the client's close frame, or the deadline that hangUp has set
		}
		if in.end != nil {
			c.drain(err)
			return
		}
	}
}

// awaitHeartbeat sets the deadline for the next heartbeat.
func (c *conn) awaitHeartbeat() {
	_ = c.ws.SetReadDeadline(time.Now().Add(beatDeadline))
	// This check comes second, because the loop may set supervised, and the longer deadline, at any moment.
	if c.supervised.Load() {
		_ = c.ws.SetReadDeadline(time.Now().Add(workerTimeout))
	}
}

// drain waits for the loop's end, and then discards what the client sends until the socket ends. err is the error of
// the last read.
func (c *conn) drain(err error) {
	<-c.loopDone
	for err == nil {
		_, err = c.readFrame(nil)
	}
}

// readFrame reads a message, and stops early once it exceeds maxFrame.
func (c *conn) readFrame(buf []byte) ([]byte, error) {
	_, r, err := c.ws.NextReader()
	if err != nil {
		return nil, err
	}
	buf = buf[:0]
	for {
		if len(buf) > maxFrame {
			return buf, nil // too long: parseFrame rejects it
		}
		if len(buf) == cap(buf) {
			buf = append(buf, 0)[:len(buf)]
		}
		n, err := r.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		if errors.Is(err, io.EOF) {
			return buf, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// readEnding turns a read error into an ending.
func readEnding(err error) *ending {
	var frame *websocket.CloseError
	var timeout net.Error
	switch {
	case errors.As(err, &frame):
		return &ending{clientGone: true, code: discord.CloseCode(frame.Code)}
	case errors.As(err, &timeout) && timeout.Timeout():
		return dropped("timed out waiting for a heartbeat")
	}
	return &ending{clientGone: true}
}
