// Package kvjson reads the list of keys that `kv list --json` prints, also after a person or a
// script has edited it. It refuses whatever it would have to ignore or guess.
package kvjson

import (
	"bufio"
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/botnode/botnode/internal/input/textfile"
)

// MaxObject bounds the text of one key. Indentation makes it much longer than the value.
const MaxObject = 64 << 20

// Options configure Read.
type Options struct {
	MaxKey, MaxValue int            // the store's limits, in bytes
	Now              time.Time      // a ttl counts from here
	Progress         func(keys int) // if set, called after each key with the number of keys so far
}

// Item is a key with its value.
type Item struct {
	Key     string
	Value   []byte
	Expires int64 // Unix milliseconds; 0 for never
}

// List is the content of a valid text.
type List struct {
	Keys []Item // in order, each key once
	// NotUTF8 is the first key whose value isn't valid UTF-8, or "". Either an editor has changed the file's encoding,
	// or the file was printed by botnode's first version, which printed such values unchanged.
	NotUTF8 string
}

// Read reads and checks a whole list. Errors name the line, and the key if there is one.
func Read(r io.Reader, opts Options) (List, error) {
	text := bufio.NewReaderSize(textfile.Reader(r), 64<<10)
	if begin, _ := text.Peek(2); bytes.IndexByte(begin, 0) >= 0 { // the decoder reports a failure to read
		return List{}, errors.New("the input is binary, or UTF-16 without a byte-order mark: save it as UTF-8")
	}
	in := &source{r: text}
	// A stored value may have duplicate names, or invalid UTF-8. List.add checks the fields around it.
	in.json = jsontext.NewDecoder(in, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	list, err := in.list(opts)
	if err != nil {
		return List{}, err
	}
	list.Keys, err = distinct(list.Keys)
	return list, err
}

// source wraps the reader from which the JSON decoder reads. It counts lines, and limits how much the decoder buffers.
type source struct {
	r        io.Reader
	json     *jsontext.Decoder
	newlines int // in all that was read
	pending  int // bytes read since the last complete object
}

var errTooLong = fmt.Errorf("an object exceeds %d MiB: is a quote or a bracket missing?", MaxObject>>20)

// Read implements io.Reader.
func (s *source) Read(b []byte) (int, error) {
	if s.pending > MaxObject {
		return 0, errTooLong
	}
	n, err := s.r.Read(b)
	s.pending += n
	s.newlines += newlines(b[:n])
	return n, err
}

func newlines(b []byte) int { return bytes.Count(b, []byte("\n")) }

func (s *source) list(opts Options) (list List, err error) {
	begin, err := s.json.ReadToken()
	if _, syntax := errors.AsType[*jsontext.SyntacticError](err); err != nil && !syntax && !errors.Is(err, io.EOF) {
		return list, err
	}
	if begin.Kind() != jsontext.KindBeginArray {
		return list, errors.New(`expected a JSON array of keys, such as [{"key":"prefix","value":"!"}]`)
	}
	for s.json.PeekKind() != jsontext.KindEndArray {
		object, err := s.json.ReadValue()
		if err != nil {
			return list, s.malformed(err)
		}
		s.pending = 0
		if err := list.add(object, opts); err != nil {
			return list, fmt.Errorf("line %d: %w", s.lineOf(s.json.UnreadBuffer())-newlines(object), err)
		}
		if opts.Progress != nil {
			opts.Progress(len(list.Keys))
		}
	}
	if _, err := s.json.ReadToken(); err != nil {
		return list, s.malformed(err)
	}
	line := s.lineOf(s.json.UnreadBuffer())
	if _, err := s.json.ReadToken(); !errors.Is(err, io.EOF) {
		return list, fmt.Errorf("line %d: unexpected text after the array: put all keys in one array", line)
	}
	return list, nil
}

// lineOf returns the line in which rest begins. rest is the end of what was read so far.
func (s *source) lineOf(rest []byte) int { return 1 + s.newlines - newlines(rest) }

// malformed adds the line to an error of the decoder.
func (s *source) malformed(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("line %d: the list of keys is truncated", s.newlines+1)
	}
	rest := s.json.UnreadBuffer()
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		accepted := syntax.ByteOffset - s.json.InputOffset()
		rest = rest[min(max(accepted, 0), int64(len(rest))):]
		err = syntax.Err
		if c, size := utf8.DecodeRune(rest); size > 1 {
			err = fmt.Errorf("invalid character %q: strings need straight quotes (\")", c)
		}
	} else if errors.Is(err, errTooLong) {
		err = errTooLong
	}
	return fmt.Errorf("line %d: %w", s.lineOf(rest), err)
}

// distinct sorts the keys, and drops exact repeats. It refuses a key that appears with different values, because keys
// are written concurrently, so either value might win.
func distinct(keys []Item) ([]Item, error) {
	slices.SortFunc(keys, func(a, b Item) int { return strings.Compare(a.Key, b.Key) })
	keys = slices.CompactFunc(keys, func(a, b Item) bool {
		return a.Key == b.Key && a.Expires == b.Expires && bytes.Equal(a.Value, b.Value)
	})
	for i := 1; i < len(keys); i++ {
		if keys[i].Key == keys[i-1].Key {
			return nil, fmt.Errorf("duplicate key %q with different values or expiry times: delete one", keys[i].Key)
		}
	}
	return keys, nil
}
