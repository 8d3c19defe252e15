package api

import (
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/botnode/botnode/proxy/clients"
)

// answer is a response that remembers its status.
type answer struct {
	http.ResponseWriter
	status int           // 0 until the header is written
	pause  time.Duration // time for the client to read each piece

	sender  clients.Client // zero until the request is authenticated
	wasSent bool           // the request has been passed to Workers.Send
}

// WriteHeader implements http.ResponseWriter.
func (a *answer) WriteHeader(status int) {
	if a.status == 0 {
		a.status = status
	}
	a.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (a *answer) Write(b []byte) (int, error) {
	if a.status == 0 {
		a.status = http.StatusOK
	}
	return a.ResponseWriter.Write(b)
}

// class names the class of the status, for a metric.
func (a *answer) class() string {
	if a.status == 0 {
		return "none"
	}
	return strconv.Itoa(a.status/100) + "xx"
}

// deadline sets the write deadline for the next piece.
func (a *answer) deadline() {
	// Only tests have connections without deadlines, so the error is ignored.
	_ = http.NewResponseController(a.ResponseWriter).SetWriteDeadline(time.Now().Add(a.pause))
}

// pieces are buffers that answers are copied with.
var pieces = sync.Pool{New: func() any { return new([32 << 10]byte) }}

// copy copies Discord's answer to the client.
func (a *answer) copy(res *http.Response) *apiError {
	copyResponseHeader(a.Header(), res.Header)
	a.deadline()
	a.WriteHeader(res.StatusCode)
	piece, _ := pieces.Get().(*[32 << 10]byte)
	defer pieces.Put(piece)
	for {
		n, err := res.Body.Read(piece[:])
		if n > 0 {
			a.deadline()
			if _, werr := a.Write(piece[:n]); werr != nil {
				return nil // the client is gone, or doesn't read
			}
			if res.ContentLength < 0 {
				_ = http.NewResponseController(a.ResponseWriter).Flush() // pass a streamed answer on without delay
			}
		}
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			panic(http.ErrAbortHandler) // the only way to tell the client that its answer is cut off
		}
	}
}
