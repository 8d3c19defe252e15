//go:build workers && linux

package workers

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// databaseDistance is the time that each query takes.
const databaseDistance = 20 * time.Millisecond

// database is a server that keeps numbers by key. A query is a line, and its answer is a line of JSON:
//
//	GET KEY             the number, or 0
//	SET KEY NUMBER      true
//	SETNX KEY NUMBER    whether the key was new; otherwise nothing is stored
//	KEYS PREFIX         the keys that begin with the prefix
type database struct {
	addr string

	mu   sync.Mutex // guards rows
	rows map[string]int
}

// newDatabase serves on Discord's machine.
func (s *site) newDatabase() *database {
	ln := s.Listen()
	d := &database{addr: ln.Addr().String(), rows: map[string]int{}}
	s.serve(ln, d.serve)
	return d
}

// serve handles each connection of a listener until the test ends.
func (s *site) serve(ln net.Listener, handle func(net.Conn)) {
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(s.T.Context(), func() { _ = conn.Close() })
			wg.Go(func() { handle(conn) })
		}
	})
	s.T.Cleanup(func() {
		_ = ln.Close()
		wg.Wait()
	})
}

// serve answers a connection's queries in their order. A query doesn't wait for the answer to the one before it.
func (d *database) serve(conn net.Conn) {
	type query struct {
		due  time.Time
		text string
	}
	queries := make(chan query, 1024)
	go func() {
		defer close(queries)
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			queries <- query{time.Now().Add(databaseDistance), lines.Text()}
		}
	}()
	for q := range queries {
		<-time.After(time.Until(q.due))
		_ = json.NewEncoder(conn).Encode(d.run(q.text)) // the query of a process that has ended still takes effect
	}
}

func (d *database) run(query string) any {
	verb, rest, _ := strings.Cut(query, " ")
	key, text, _ := strings.Cut(rest, " ")
	switch verb {
	case "GET":
		return d.get(key)
	case "KEYS":
		return d.keys(key)
	}
	number, err := strconv.Atoi(text)
	if err != nil {
		return fmt.Sprintf("invalid query %q", query)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, exists := d.rows[key]; exists && verb == "SETNX" {
		return false
	}
	d.rows[key] = number
	return true
}

func (d *database) get(key string) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rows[key]
}

func (d *database) set(key string, number int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.rows[key] = number
}

func (d *database) keys(prefix string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	keys := []string{}
	for key := range d.rows {
		if strings.HasPrefix(key, prefix) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}
