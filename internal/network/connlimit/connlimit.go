// Package connlimit bounds the connections of an HTTP server.
package connlimit

import (
	"container/list"
	"context"
	"net"
	"net/http"
	"sync"
)

// Limiter bounds the connections of untrusted clients. Silent connections, which haven't sent a
// request yet, have a separate limit, and the oldest is closed first: a real client sends its
// request at once.
type Limiter struct {
	max, maxSilent int

	mu       sync.Mutex // guards what follows
	all      map[net.Conn]struct{}
	silent   *list.List // of net.Conn, the longest silent first
	elements map[net.Conn]*list.Element
}

// New allows most connections in total, of which maxSilent may not have sent a whole request yet.
func New(most, maxSilent int) *Limiter {
	return &Limiter{
		max: most, maxSilent: maxSilent, all: make(map[net.Conn]struct{}), silent: list.New(),
		elements: make(map[net.Conn]*list.Element),
	}
}

// connKey is the context's key of a request's connection.
type connKey struct{}

// Conn implements http.Server.ConnContext.
func Conn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// Of returns the connection that Conn has put into a request's context, or nil.
func Of(ctx context.Context) net.Conn {
	c, _ := ctx.Value(connKey{}).(net.Conn)
	return c
}

// State implements http.Server.ConnState.
func (l *Limiter) State(c net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		if over := l.add(c); over != nil {
			_ = over.Close() // the goroutine that serves the connection then ends
		}
	case http.StateClosed, http.StateHijacked: // gateway connections are counted separately
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.all, c)
		l.removeSilent(c)
	case http.StateActive, http.StateIdle:
	}
}

// add registers a connection, and returns the connection to close, or nil.
func (l *Limiter) add(c net.Conn) net.Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all[c] = struct{}{}
	l.elements[c] = l.silent.PushBack(c)
	switch {
	case l.silent.Len() > l.maxSilent:
		oldest, _ := l.silent.Front().Value.(net.Conn)
		l.removeSilent(oldest)
		return oldest
	case len(l.all) > l.max:
		l.removeSilent(c)
		return c
	}
	return nil
}

// MarkActive notes that a connection has sent a whole request.
func (l *Limiter) MarkActive(ctx context.Context) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removeSilent(Of(ctx))
}

// Counts returns how many connections there are, and how many of them are silent.
func (l *Limiter) Counts() (all, silent int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.all), l.silent.Len()
}

// removeSilent removes a connection from the silent list. The caller holds the lock.
func (l *Limiter) removeSilent(c net.Conn) {
	if e := l.elements[c]; e != nil {
		l.silent.Remove(e)
		delete(l.elements, c)
	}
}
