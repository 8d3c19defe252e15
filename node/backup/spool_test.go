package backup

import (
	"bytes"
	"errors"
	"io"
	"testing"
)

// TestSpoolIsEncrypted: a backup in clear that is being restored leaves no text on the node's disk.
func TestSpoolIsEncrypted(t *testing.T) {
	s, err := newSpool(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	text := bytes.Repeat([]byte("message "), 20_000)
	_, written := s.Write(text)
	r, err := s.reader()
	if err := errors.Join(written, err); err != nil {
		t.Fatal(err)
	}
	got, read := io.ReadAll(r)
	raw, err := io.ReadAll(io.NewSectionReader(s.file, 0, 1<<30))
	if err := errors.Join(read, err, s.Close()); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, text) || len(raw) < len(text) || bytes.Contains(raw, []byte("message ")) {
		t.Errorf("read %d of %d bytes from a file of %d, or that shows the text", len(got), len(text), len(raw))
	}
}
