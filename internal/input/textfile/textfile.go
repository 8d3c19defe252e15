// Package textfile reads the text files that people write or save: tokens, keys,
// certificates and configurations, however their editor or shell encodes them.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/runes"
	"golang.org/x/text/transform"
)

// patience is the timeout for reading a pipe; its writer may be waiting for a password.
const patience = time.Minute

// Read returns the text of a file, limited to most bytes and decoded as by Decode. Errors name the
// file, and never quote its content.
func Read(path string, most int64) ([]byte, error) { return read(path, most, patience) }

func read(path string, most int64, patience time.Duration) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return nil, fmt.Errorf("%s is a directory, not a file", path)
	}
	type result struct {
		text []byte
		err  error
	}
	done := make(chan result, 1)
	go func() {
		f, err := os.Open(path)
		if err != nil {
			done <- result{err: err}
			return
		}
		defer func() { _ = f.Close() }() // it was only read
		text, err := Decode(f, most)
		if err != nil {
			err = fmt.Errorf("%s %w", path, err)
		}
		done <- result{text, err}
	}()
	var late <-chan time.Time
	if !info.Mode().IsRegular() {
		late = time.After(patience)
	}
	select {
	case r := <-done:
		return r.text, r.err
	case <-late:
		return nil, fmt.Errorf("reading %s timed out after %s: is it a pipe with no writer?", path, patience)
	}
}

// Decode returns the text of r, limited to most bytes, as UTF-8 with \n line ends and no byte-order
// mark. Its errors are worded to follow the source's name, and don't quote the text.
func Decode(r io.Reader, most int64) ([]byte, error) {
	limited := &io.LimitedReader{R: r, N: most + 1}
	text, err := io.ReadAll(Reader(limited))
	switch {
	case err != nil:
		return nil, fmt.Errorf("can't be read: %w", err)
	case limited.N == 0:
		return nil, fmt.Errorf("is too large: the limit is %s", size(most))
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, errors.New("is not a text file, or is UTF-16 without a byte-order mark: save it as UTF-8")
	}
	line := 0
	for b := range bytes.Lines(text) {
		line++
		if !utf8.Valid(b) {
			return nil, fmt.Errorf("has invalid UTF-8 on line %d: save it as UTF-8", line)
		}
	}
	return text, nil
}

// Reader decodes r from UTF-16 if it begins with that byte-order mark, and strips a UTF-8
// byte-order mark.
func Reader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// LenientReader is Reader without the NULs, so that ASCII in UTF-16 without a byte-order mark can be read too. Other
// bytes stay as they are, even if they aren't UTF-8.
func LenientReader(r io.Reader) io.Reader {
	nul := runes.Predicate(func(c rune) bool { return c == 0 })
	return transform.NewReader(Reader(r), runes.If(nul, runes.Remove(nul), nil))
}

func size(n int64) string {
	if n >= 1<<20 && n%(1<<20) == 0 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%d bytes", n)
}
