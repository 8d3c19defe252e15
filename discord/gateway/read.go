package gateway

import (
	"errors"
	"io"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/bigbuf"
)

// receiver reads gateway messages into buffers that it reuses.
type receiver struct {
	ws    *websocket.Conn
	inf   inflater
	limit int64
	buf   []byte
	arena arena
}

func newReceiver(ws *websocket.Conn, inf inflater, limit int64) *receiver {
	return &receiver{ws: ws, inf: inf, limit: limit}
}

func (r *receiver) close() { r.inf.close() }

// next returns the next gateway message, which is valid until the following call.
func (r *receiver) next() ([]byte, error) {
	for {
		kind, src, err := r.ws.NextReader()
		if err != nil {
			return nil, err
		}
		p, err := r.readMessage(src)
		if err != nil {
			return nil, err
		}
		// Compressed messages are binary; a text message is uncompressed.
		if kind == websocket.BinaryMessage {
			if p, err = r.inf.inflate(p); err != nil {
				return nil, err
			}
		}
		if len(p) > 0 {
			return p, nil
		}
	}
}

// readMessage reads one WebSocket message. The buffer grows by what has arrived, never
// by what a header announces.
func (r *receiver) readMessage(src io.Reader) ([]byte, error) {
	r.buf = recycle(r.buf)
	for {
		if len(r.buf) == cap(r.buf) {
			r.buf = bigbuf.Grow(r.buf, max(4096, len(r.buf)))
		}
		n, err := src.Read(r.buf[len(r.buf):cap(r.buf)])
		r.buf = r.buf[:len(r.buf)+n]
		if int64(len(r.buf)) > r.limit {
			return nil, ErrTooBig
		}
		if errors.Is(err, io.EOF) {
			return r.buf, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// read is the reader's loop. It returns when the connection has ended, and says why it has.
func (c *Conn) read() Closure {
	var f frame
	for {
		msg, err := c.rx.next()
		if err != nil {
			return readClosure(err)
		}
		if f, err = parseFrame(msg, f.fields); err != nil {
			return Closure{Cause: CauseMalformed, Err: err}
		}
		c.apply(f.in, &f)
		f.data = nil // otherwise a quiet connection would keep a large message in memory
	}
}

// readClosure judges why nothing more can be read.
func readClosure(err error) Closure {
	var ce *websocket.CloseError
	switch {
	case errors.Is(err, ErrTooBig), errors.Is(err, websocket.ErrReadLimit):
		return Closure{Cause: CauseTooBig, Err: err}
	case errors.Is(err, ErrStream):
		return Closure{Cause: CauseBadStream, Err: err}
	case errors.As(err, &ce) && ce.Code != websocket.CloseAbnormalClosure:
		code := discord.CloseCode(ce.Code)
		return Closure{Code: code, Cause: CauseCloseFrame, Err: err, Verdict: code.Verdict()}
	}
	return Closure{Cause: CauseLost, Err: err}
}
