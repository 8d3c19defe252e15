package node_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// sink is a log as the product writes it, one object of JSON a line. No line may have a
// key twice: readers of JSON keep one of the two, and not always the same.
type sink struct {
	t *testing.T

	mu    sync.Mutex
	lines []map[string]any // from info on
}

func newSink(t *testing.T) *sink { return &sink{t: t} }

func (s *sink) logger(string) *zap.Logger {
	return zap.New(zapcore.NewCore(zapcore.NewJSONEncoder(zap.NewProductionEncoderConfig()), zapcore.AddSync(s), zapcore.DebugLevel))
}

// Write implements io.Writer.
func (s *sink) Write(line []byte) (int, error) {
	if err := keysOnce(json.NewDecoder(bytes.NewReader(line))); err != nil {
		s.t.Errorf("%v: %s", err, line)
	}
	var fields map[string]any
	if err := json.Unmarshal(line, &fields); err != nil {
		s.t.Errorf("%v: %s", err, line)
	}
	if fields["level"] != "debug" {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.lines = append(s.lines, fields)
	}
	return len(line), nil
}

// since returns the lines from the nth on.
func (s *sink) since(n int) []map[string]any {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]map[string]any(nil), s.lines[n:]...)
}

// keysOnce reads one value and returns an error if an object in it has a key twice.
func keysOnce(d *json.Decoder) error {
	token, err := d.Token()
	if err != nil {
		return err
	}
	open, ok := token.(json.Delim)
	if !ok {
		return nil
	}
	seen := map[any]bool{}
	for d.More() {
		if open == '{' {
			key, err := d.Token()
			if err != nil {
				return err
			}
			if seen[key] {
				return fmt.Errorf("the key %v is there twice", key)
			}
			seen[key] = true
		}
		if err := keysOnce(d); err != nil {
			return err
		}
	}
	_, err = d.Token()
	return err
}

func TestKeysOnce(t *testing.T) {
	t.Parallel()
	for text, ok := range map[string]bool{
		`{"a":1,"b":{"a":[{"a":1},{"a":2}]}}`: true, `{"a":1,"b":2,"a":3}`: false, `{"a":[{"b":1,"b":2}]}`: false, `[1,1]`: true,
	} {
		if err := keysOnce(json.NewDecoder(bytes.NewReader([]byte(text)))); (err == nil) != ok || errors.Is(err, io.EOF) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// TestQuietWithoutAMajority: the log says once a minute that there is none, and nothing
// else again and again.
func TestQuietWithoutAMajority(t *testing.T) {
	t.Parallel()
	s := newSink(t)
	l, ctx := logged(t, s, "joe", "mike", "robert")
	leader, err := l.WaitLeader(ctx)
	must(t, err)
	for _, id := range l.Living() {
		if id != leader {
			l.Kill(id)
		}
	}
	before := len(s.since(0))
	said := func() (times int) {
		for _, line := range s.since(before) {
			if line["code"] == "no_quorum" {
				times++
			}
		}
		return times
	}
	until(ctx, t, "the log says that there is no majority", func() bool { return said() > 0 })
	settled := len(s.since(0))
	time.Sleep(5 * time.Second) // several elections that come to nothing
	if more := s.since(settled); len(more) > 1 || said() != 1 {
		t.Errorf("%d more lines within five seconds: %v", len(more), more)
	}
	if all := s.since(before); len(all) > 15 {
		t.Errorf("%d lines: %v", len(all), all)
	}
}
