package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/replica"
)

// request is one request of the API on its way through a route.
type request struct {
	*http.Request
	state        *replica.Replica
	commitEvents func(context.Context) // Backend.Flush
	pageSize     int                   // see cachePage
	shutdown     context.Context       // done when streams are to end
	w            http.ResponseWriter
	headerSent   bool          // the response's header has been sent
	rawBody      io.ReadCloser // the body without the maxBody limit
}

// serve turns a route's function into a handler: it bounds the body, makes
// reads linearizable if asked, and writes the error.
func (s *Server) serve(f func(*request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := &request{
			Request:      r,
			state:        s.o.Backend.Replica,
			commitEvents: s.o.Backend.Flush,
			pageSize:     s.pageSize,
			shutdown:     s.streams,
			w:            w,
			rawBody:      r.Body,
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxBody)
		err := q.sync()
		q.setFreshness(Read(q.state.Freshness()))
		if err == nil {
			err = f(q)
		}
		if err == nil {
			return
		}
		if q.headerSent {
			panic(http.ErrAbortHandler) // the only way to tell the client that its answer is cut off
		}
		writeError(w, err)
	})
}

// sync makes the reads that follow linearizable where ?consistency= says so.
func (q *request) sync() error {
	switch c := q.URL.Query().Get("consistency"); c {
	case "", "local":
		return nil
	case "linearizable":
		// Events wait briefly before they are committed. Only the caches change with each event, so only a read of the
		// caches has to commit the waiting events first.
		if q.commitEvents != nil && strings.Contains(q.Pattern, "/cache/") {
			q.commitEvents(q.Context())
		}
		return q.state.Sync(q.Context())
	default:
		return fmt.Errorf("%w: invalid consistency %q: must be local or linearizable", errs.ErrBadRequest, c)
	}
}

// bot returns the bot that the request is about.
func (q *request) bot() (string, error) {
	names := q.botNames()
	name := q.URL.Query().Get("bot")
	switch {
	case slices.Contains(names, name):
		return name, nil
	case name != "" && len(names) > 0:
		return "", q.unknownBot(name)
	case len(names) == 1:
		return names[0], nil
	case len(names) == 0 && !q.state.CaughtUp():
		return "", errBehind()
	case len(names) == 0:
		return "", errs.WithHint(fmt.Errorf("%w: the cluster has no bots yet", errs.ErrUnknownBot),
			"`botnode status` shows what the cluster is waiting for")
	}
	return "", errs.WithHint(fmt.Errorf("%w of %s", errs.ErrBotRequired, strings.Join(names, ", ")),
		"use --bot NAME, or ?bot=NAME")
}

func (q *request) botNames() (names []string) {
	q.state.View(func(st *fsm.State) { names = st.BotNames() })
	return names
}

// unknownBot returns the error for an unknown bot, or errBehind if this node hasn't caught up.
func (q *request) unknownBot(name string) error {
	if !q.state.CaughtUp() {
		return errBehind()
	}
	return errs.WithHint(fmt.Errorf("%w: %s", errs.ErrUnknownBot, name),
		"the bots are: "+strings.Join(q.botNames(), ", "))
}

// errBehind is the error for something that may exist in entries that this node hasn't applied yet.
func errBehind() error {
	return errs.WithHint(fmt.Errorf("%w: this node hasn't caught up with its cluster yet", errs.ErrNotReady),
		"retry, or use another node. The node can catch up only while the cluster has a quorum: check `botnode status`")
}

// view reads the request's bot and sets the headers that say how fresh it is.
func (q *request) view(f func(*fsm.Bot)) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	return q.viewBot(bot, f)
}

func (q *request) viewBot(bot string, f func(*fsm.Bot)) error {
	read := Read(q.state.Freshness())
	var err error
	if read.Index, err = q.state.Bot(bot, f); err != nil {
		return q.unknownBot(bot)
	}
	if !q.headerSent {
		q.setFreshness(read)
	}
	return nil
}

// Read says how fresh the state is that a read sees.
type Read struct {
	Index  uint64 // applied index of the state that was read
	Stale  bool   // no leader has answered the node recently
	Leader string // id of the leader that the node knows, or ""
}

func (q *request) setFreshness(read Read) {
	h := q.w.Header()
	h.Set("Botnode-Index", strconv.FormatUint(read.Index, 10))
	h.Set("Botnode-Stale", strconv.FormatBool(read.Stale))
	h.Set("Botnode-Leader", read.Leader)
}

// snowflake parses a path parameter as an id.
func (q *request) snowflake(name string) (discord.Snowflake, error) {
	id, err := discord.ParseSnowflake(q.PathValue(name))
	if err != nil {
		return 0, fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
	}
	return id, nil
}

// number parses a query parameter as a number, 0 if it is absent.
func (q *request) number(name string) (uint64, error) {
	text := q.URL.Query().Get(name)
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: %s must be a non-negative integer, not %q", errs.ErrBadRequest, name, text)
	}
	return n, nil
}

// ifMatch returns the version in If-Match, nil if there is none.
func (q *request) ifMatch() (*uint64, error) {
	text := q.Header.Get("If-Match")
	if text == "" || text == "*" {
		return nil, nil //nolint:nilnil // no condition
	}
	v, err := strconv.ParseUint(strings.Trim(text, `"`), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%w: invalid If-Match %q: must be a version number", errs.ErrBadRequest, text)
	}
	return &v, nil
}

// json answers with v.
func (q *request) json(v any) error {
	writeJSON(q.w, http.StatusOK, v)
	return nil
}

// done answers a command that has no other result.
func (q *request) done(err error) error {
	if err != nil {
		return err
	}
	return q.json(map[string]bool{"ok": true})
}

// extendDeadline bounds the time that the next piece of a stream may take.
func (q *request) extendDeadline() {
	// Only a test's writer lacks deadlines, so ignore the error.
	_ = http.NewResponseController(q.w).SetWriteDeadline(time.Now().Add(streamTimeout))
}

// clearDeadlines lifts the deadline of the answer, until extendDeadline sets one.
func (q *request) clearDeadlines() {
	_ = http.NewResponseController(q.w).SetWriteDeadline(time.Time{})
	_ = http.NewResponseController(q.w).SetReadDeadline(time.Time{})
}

func (q *request) flush() error {
	return http.NewResponseController(q.w).Flush()
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(v) // the client is gone if this fails
}

func writeError(w http.ResponseWriter, err error) {
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		err = errs.WithHint(err, fmt.Sprintf("the request body must not exceed %d bytes", tooLarge.Limit))
	}
	e := errs.ToAPI(err)
	if e.Retryable {
		w.Header().Set("Retry-After", "1")
	}
	writeJSON(w, e.Status, map[string]*errs.APIError{"error": e})
}

// boolean reads a parameter that is true or false; nil if it isn't given.
func (q *request) boolean(name string) (*bool, error) {
	text := q.URL.Query().Get(name)
	if text == "" {
		return nil, nil
	}
	yes, err := strconv.ParseBool(text)
	if err != nil {
		return nil, fmt.Errorf("%w: invalid value %q for %s: must be true or false", errs.ErrBadRequest, text, name)
	}
	return &yes, nil
}

// commandTimeout bounds a command; joinTimeout a join, which may have to copy
// the state first.
const (
	commandTimeout = 45 * time.Second
	joinTimeout    = 10 * time.Minute
)

// command returns a command's context. It has a timeout, but outlives the client's connection,
// because the command may be half done.
func (q *request) command() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(q.Context()), commandTimeout)
}
