package api

import (
	"bytes"
	"errors"
	"io"
	"mime"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/base/pause"
)

// Limits of bodies.
const (
	maxBody    = 512 << 20 // more than Discord takes
	maxMessage = 8 << 20   // largest message buffered to add a nonce; larger forms get it while streaming
	maxHeld    = 1 << 20   // largest other body buffered for a retry after a 429
)

// pace bounds how slowly a client may send and read, and how slowly Discord may answer. For a body, only the time that
// is spent waiting for its bytes counts.
type pace struct {
	pause  time.Duration // between two pieces of a body
	grace  time.Duration // total for a body, plus a second for every rate bytes received
	rate   int64         // bytes per second
	answer time.Duration // for the client to read a piece of an answer
	api    time.Duration // for Discord's answer to a buffered request, retries included
}

// usualPace is the default.
var usualPace = pace{
	pause: 20 * time.Second, grace: 30 * time.Second, rate: 16 << 10, answer: 30 * time.Second, api: 2 * time.Minute,
}

// workerPace is for a worker, whose process may be busy or paused in the middle of a request.
var workerPace = pace{pause: longestMaxWait, grace: longestMaxWait, rate: usualPace.rate, answer: longestMaxWait}

// source reads a client's body, and enforces its maximum size and minimum pace.
type source struct {
	r    io.ReadCloser
	rc   *http.ResponseController
	pace pace

	mu     sync.Mutex    // guards what follows; the transport reads in a goroutine of its own
	n      int64         // bytes read so far
	waited time.Duration // time spent in reads so far
	err    error         // the first read error other than EOF
	ended  bool          // a read has returned EOF or an error
	closed bool
}

func newSource(w http.ResponseWriter, r *http.Request, p pace) *source {
	return &source{r: http.MaxBytesReader(w, r.Body, maxBody), rc: http.NewResponseController(w), pace: p}
}

// Read implements io.Reader.
func (s *source) Read(p []byte) (int, error) {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return 0, http.ErrBodyReadAfterClose
	}
	left := s.pace.grace + time.Duration(s.n/s.pace.rate)*time.Second - s.waited
	begun := time.Now()
	// Only tests have connections without deadlines, so the error is ignored.
	_ = s.rc.SetReadDeadline(begun.Add(min(left, s.pace.pause)))
	s.mu.Unlock()

	n, err := s.r.Read(p)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.n += int64(n)
	s.waited += time.Since(begun)
	if err != nil && err != io.EOF && s.err == nil {
		s.err = err
	}
	s.ended = s.ended || err != nil
	if err != nil && !s.closed {
		_ = s.rc.SetReadDeadline(time.Time{}) // from here on net/http reads the connection to detect a disconnect
	}
	return n, err
}

// Close implements io.Closer.
func (s *source) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return nil
}

// interrupt unblocks a pending read, unless the body has ended. The connection is unusable afterwards.
func (s *source) interrupt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended {
		_ = s.rc.SetReadDeadline(time.Unix(1, 0))
	}
}

// failure returns the error to answer with if the client has failed to send its body, and else nil.
func (s *source) failure() *apiError {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, large := errors.AsType[*http.MaxBytesError](s.err)
	switch {
	case s.err == nil:
		return nil
	case large:
		return errTooLarge
	case errors.Is(s.err, os.ErrDeadlineExceeded):
		return errSlowBody
	}
	return &apiError{
		status: http.StatusBadRequest, own: "bad_body", hangUp: true,
		message: "the request body is truncated",
	}
}

// payload puts a client's body into the request for Discord. A small body is buffered, so that the request can be
// retried, and a large one is streamed. A new message also gets a nonce.
type payload struct {
	h     *Handler
	src   *source
	out   *http.Request // for Discord
	route rest.Route
	name  string // derived from the request's idempotency key, or ""; see nameOf

	ofWorker bool // the request waits for room in the budget, and isn't refused

	safe      bool  // the request takes effect once even if it is sent twice
	held      int64 // bytes taken from the handler's budget for buffers
	streaming bool
	form      *formPipe // set if a form gets its nonce while streaming
}

// load buffers the body if it is small enough, and else sets it up for streaming.
func (p *payload) load(r *http.Request) *apiError {
	if r.ContentLength > maxBody {
		return errTooLarge
	}
	if r.ContentLength == 0 || r.Body == nil || r.Body == http.NoBody {
		p.out.Body = http.NoBody
		return nil
	}
	most := int64(maxHeld)
	if p.route.CreateMessage() {
		most = maxMessage
	}
	if r.ContentLength > most {
		return p.stream(nil, r.ContentLength)
	}
	head, whole, e := p.buffer(most, r.ContentLength)
	if e != nil {
		return e
	}
	if !whole {
		return p.stream(head, r.ContentLength)
	}
	if len(head) == 0 {
		p.out.Body = http.NoBody
		return nil
	}
	if plain, ok := rest.FormPayload(p.out.Header.Get("Content-Type"), head); ok {
		head = plain
		p.out.Header.Set("Content-Type", "application/json")
	}
	p.out.Body = io.NopCloser(bytes.NewReader(head))
	p.out.ContentLength = int64(len(head))
	p.out.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(head)), nil }
	if !p.route.CreateMessage() {
		return nil
	}
	set := rest.SetNonce
	nonce := p.name
	if nonce == "" {
		set = rest.AddNonce
		nonce = rest.RandomNonce()
	}
	var err error
	if p.safe, err = set(p.out, nonce); err != nil {
		return errForm
	}
	return nil
}

// buffer reads the body into memory, up to most bytes, and charges that to the memory budget. length is the body's
// length, or negative if that is unknown. buffer returns the bytes, and whether they are the whole body.
func (p *payload) buffer(most, length int64) (head []byte, whole bool, e *apiError) {
	size := length + 1 // one more, to detect the end
	if length < 0 {
		size = most + 1
	}
	if !p.reserve(size) {
		return nil, false, errBusy
	}
	p.held = size
	defer rest.WaitFor(p.out.Context(), rest.ForOtherSide)()
	var buf bytes.Buffer
	if length > 0 {
		buf.Grow(int(size))
	}
	n, err := io.Copy(&buf, io.LimitReader(p.src, size))
	if err != nil {
		if e := p.src.failure(); e != nil {
			return nil, false, e
		}
		return nil, false, errForm
	}
	p.h.buffered.give(size - n) // most of it, if the length was unknown
	p.held = n
	return buf.Bytes(), n < size, nil
}

// reserveEvery is how often a worker's request looks for room in the budget.
const reserveEvery = 100 * time.Millisecond

// reserve takes bytes from the budget for buffers, and reports whether it has got them.
func (p *payload) reserve(size int64) bool {
	take := func() bool { return p.h.buffered.take(size) }
	if !p.ofWorker {
		return take()
	}
	defer rest.WaitFor(p.out.Context(), rest.ForBuffers)()
	return pause.Poll(p.out.Context(), reserveEvery, take) == nil
}

// stream forwards the body as it arrives, after head, which is the part that was already read. Such a request can't be
// retried.
func (p *payload) stream(head []byte, length int64) *apiError {
	p.streaming = true
	body := io.MultiReader(bytes.NewReader(head), p.src)
	p.out.Body = struct {
		io.Reader
		io.Closer
	}{body, p.src}
	p.out.ContentLength = length
	if !p.route.CreateMessage() {
		return nil
	}
	kind, params, err := mime.ParseMediaType(p.out.Header.Get("Content-Type"))
	if err != nil || kind != "multipart/form-data" {
		return errTooLarge
	}
	p.form = newFormPipe(body, p.src, params["boundary"], p.name)
	p.out.Body = p.form
	p.out.ContentLength = -1
	p.out.Header.Del("Content-Length")
	return nil
}

// failure returns what was wrong with the body, or nil.
func (p *payload) failure() *apiError {
	if e := p.src.failure(); e != nil {
		return e
	}
	if p.form != nil && p.form.bad.Load() {
		return errForm
	}
	return nil
}

// close releases the body's resources, and waits for the goroutine that copies a form.
func (p *payload) close() {
	_ = p.src.Close()
	if p.streaming {
		p.src.interrupt() // an answer may have come before the body's end
	}
	if p.form != nil {
		p.form.end()
	}
	if p.held > 0 {
		p.h.buffered.give(p.held)
	}
}

// formPipe is a multipart form that gets a nonce while it is read.
type formPipe struct {
	*io.PipeReader
	src  *source
	done chan struct{} // closed when the copying goroutine has ended
	bad  atomic.Bool   // the form was malformed; set before the reader gets the error
}

// newFormPipe gives a form the request's name as its nonce. Without a name, a form that has no nonce gets a random one.
func newFormPipe(body io.Reader, src *source, boundary, name string) *formPipe {
	set := rest.SetNonceForm
	nonce := name
	if nonce == "" {
		set = rest.AddNonceForm
		nonce = rest.RandomNonce()
	}
	pr, pw := io.Pipe()
	f := &formPipe{PipeReader: pr, src: src, done: make(chan struct{})}
	go func() { // f.end stops it
		defer close(f.done)
		_, err := set(pw, body, boundary, nonce)
		f.bad.Store(err != nil && !errors.Is(err, io.ErrClosedPipe))
		_ = pw.CloseWithError(err) // never fails
	}()
	return f
}

// end stops the copying goroutine and waits for it.
func (f *formPipe) end() {
	_ = f.Close() // never fails
	f.src.interrupt()
	<-f.done
}
