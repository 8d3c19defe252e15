// Package logtest collects the log of the nodes in a test, and checks each line.
package logtest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"sync"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// Sink collects a log in the product's format, one JSON object a line. No line may have a key twice, since readers of
// JSON keep only one of the two values, and differ in which.
type Sink struct {
	t *testing.T

	mu    sync.Mutex
	lines []map[string]any // the lines of level info and above
}

// New returns an empty log, which fails t at a malformed line.
func New(t *testing.T) *Sink { return &Sink{t: t} }

// Logger returns a logger that writes to s, for a node of any id.
func (s *Sink) Logger(string) *zap.Logger {
	encoder := zapcore.NewJSONEncoder(zap.NewProductionEncoderConfig())
	return zap.New(zapcore.NewCore(encoder, zapcore.AddSync(s), zapcore.DebugLevel))
}

// Write implements io.Writer.
func (s *Sink) Write(line []byte) (int, error) {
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

// Since returns the lines from the nth on.
func (s *Sink) Since(n int) []map[string]any {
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
