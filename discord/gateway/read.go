package gateway

import (
	"errors"
	"io"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/bigbuf"
)

// ErrTooBig means that a message is larger than Options.MaxMessage.
var ErrTooBig = errors.New("message too big")

// keepCapacity is the size above which a buffer is released after use.
const keepCapacity = 1 << 20

// receiver reads gateway messages into a buffer that it reuses.
type receiver struct {
	ws    *websocket.Conn
	limit int64
	buf   []byte
	arena arena
}

// next returns the next gateway message, which is valid until the following call.
func (r *receiver) next() ([]byte, error) {
	for {
		_, src, err := r.ws.NextReader()
		if err != nil {
			return nil, err
		}
		p, err := r.readMessage(src)
		if err != nil {
			return nil, err
		}
		if len(p) > 0 {
			return p, nil
		}
	}
}

// readMessage reads one WebSocket message. The buffer grows by what has arrived, never
// by what a header announces.
func (r *receiver) readMessage(src io.Reader) ([]byte, error) {
	if cap(r.buf) > keepCapacity {
		r.buf = nil
	}
	r.buf = r.buf[:0]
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
	case errors.As(err, &ce) && ce.Code != websocket.CloseAbnormalClosure:
		code := discord.CloseCode(ce.Code)
		return Closure{Code: code, Cause: CauseCloseFrame, Err: err, Verdict: code.Verdict()}
	}
	return Closure{Cause: CauseLost, Err: err}
}
