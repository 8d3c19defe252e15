package ssh

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// This file copes with a firewall that limits logins. `ufw limit` rejects the sixth connection within 30 s, and counts
// the rejected ones too, so only a time without any try helps. Its refusal looks like that of a host whose sshd is
// down. So a refusal counts as a limit only if the host has let the user in just before.

const (
	limitWindow = 30 * time.Second
	// limitWait is how long a host that seems to limit logins is left alone.
	limitWait = limitWindow + time.Second
	// turnWait bounds the wait for another run's login, whose end shows only when its host sends something.
	turnWait = 5 * time.Second
)

// LimitError is the failure to connect to a host that seems to limit logins. It matches ErrUnreachable.
type LimitError struct {
	host  Host
	cause error
	until time.Time
	told  sync.Once
}

// Error implements error.
func (e *LimitError) Error() string { return e.cause.Error() }

// Unwrap returns ssh's failure.
func (e *LimitError) Unwrap() error { return e.cause }

// Wait returns when the host may be tried again. It tells the user why nothing happens.
func (e *LimitError) Wait(ctx context.Context) error {
	e.told.Do(func() {
		_, _ = fmt.Fprintf(os.Stderr, "botnode: %s takes no more logins, as with `ufw limit`; waiting %s\n",
			e.host.Name, time.Until(e.until).Round(time.Second))
	})
	select {
	case <-time.After(time.Until(e.until)):
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", e.host, context.Cause(ctx))
	}
}

// server is what this process knows of one sshd.
type server struct {
	// turn is held by the one run of ssh that is logging in, so that the others can share its connection.
	turn chan struct{}
	// record is a file that is written at each login, so that the next command knows of it. It is "" if connections
	// are shared, because the next command then needs no login.
	record string

	mu       sync.Mutex // guards the rest
	answered time.Time  // when the host has last let ssh in
	limit    *LimitError
	// needsUsers has the logins that work only through the user's own shared connection.
	needsUsers map[Host]bool
}

// servers has a *server for each Host without its User, since a firewall doesn't know of users.
var servers sync.Map

func serverOf(h Host) *server {
	h.User = ""
	s := &server{turn: make(chan struct{}, 1), needsUsers: map[Host]bool{}}
	if cache, err := os.UserCacheDir(); err == nil && socketFolder() == "" {
		s.record = filepath.Join(cache, "botnode", "logins", shortHash(h.String()))
	}
	known, _ := servers.LoadOrStore(h, s)
	s, _ = known.(*server) // the map has no other type
	return s
}

// noteAnswer notes that the host has let ssh in.
func (s *server) noteAnswer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered = time.Now()
	if s.record != "" && os.MkdirAll(filepath.Dir(s.record), 0o700) == nil {
		_ = os.WriteFile(s.record, []byte("\n"), 0o600) // without it, the next command fails with a hint
	}
}

// MayLimit reports whether a host's refusal would now count as a limit.
func MayLimit(h Host) bool { return serverOf(h).hasAnsweredAround(time.Now()) }

func (s *server) hasAnsweredAround(t time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.answered
	if info, err := os.Stat(s.record); err == nil {
		last = info.ModTime()
	}
	return t.Sub(last).Abs() <= limitWindow
}

// noteRefusal returns a *LimitError in place of err, if the host has let ssh in shortly before the time of the try.
func (s *server) noteRefusal(h Host, tried time.Time, err error) error {
	if !s.hasAnsweredAround(tried) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limit = &LimitError{host: h, cause: err, until: time.Now().Add(limitWait)}
	return s.limit
}

// limited returns a *LimitError while the host has to be left alone, and otherwise nil.
func (s *server) limited() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.limit != nil && time.Now().Before(s.limit.until) {
		return s.limit
	}
	return nil
}

// takeTurn waits until no other run of ssh is logging in. release may be called more than once.
func (s *server) takeTurn(ctx context.Context) (release func(), err error) {
	select {
	case s.turn <- struct{}{}:
		return sync.OnceFunc(func() { <-s.turn }), nil
	case <-time.After(turnWait):
		return func() {}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (s *server) needsUsersConnection(h Host) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.needsUsers[h]
}

func (s *server) takeUsersConnection(h Host) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.needsUsers[h] = true
}
