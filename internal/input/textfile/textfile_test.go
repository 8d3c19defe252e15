package textfile

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

// wide encodes a text as UTF-16.
func wide(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, u := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, u)
	}
	return string(b)
}

func TestRead(t *testing.T) {
	t.Parallel()
	const text = "id: köln 🎉\nnext\n"
	for name, c := range map[string]struct{ saved, err string }{
		"plain":                  {saved: text},
		"mark":                   {saved: "\ufeff" + text},
		"Windows":                {saved: strings.ReplaceAll(text, "\n", "\r\n")},
		"carriage returns":       {saved: strings.ReplaceAll(text, "\n", "\r")},
		"Notepad's Unicode":      {saved: wide(binary.LittleEndian, "\ufeff"+strings.ReplaceAll(text, "\n", "\r\n"))},
		"UTF-16, big end first":  {saved: wide(binary.BigEndian, "\ufeff"+text)},
		"UTF-16 without a mark":  {saved: wide(binary.LittleEndian, text), err: "UTF-16 without a byte-order mark"},
		"a code page":            {saved: "first\nid: k\xf6ln\n", err: "invalid UTF-8 on line 2"},
		"a code page at the end": {saved: "first\nid: k\xf6", err: "invalid UTF-8 on line 2"},
		"the largest":            {saved: text + strings.Repeat("x", 1000-len(text))},
		"too large":              {saved: strings.Repeat("x", 1001), err: "the limit is 1000 bytes"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "file")
			if err := os.WriteFile(path, []byte(c.saved), 0o600); err != nil {
				t.Fatal(err)
			}
			got, err := Read(path, 1000)
			if c.err != "" {
				if err == nil || !strings.Contains(err.Error(), c.err) || !strings.Contains(err.Error(), path) {
					t.Errorf("%v, want the file and %q", err, c.err)
				}
				return
			}
			if err != nil || !strings.HasPrefix(string(got), text) {
				t.Errorf("%q, %v", got, err)
			}
		})
	}
}

// TestPipe reads a pipe to which somebody writes: a shell's <(pass show token).
func TestPipe(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	if _, err = w.WriteString("token\n"); err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	got, err := Read(fmt.Sprintf("/dev/fd/%d", r.Fd()), 100)
	if err != nil || string(got) != "token\n" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestLenientReaderDropsOnlyNULs(t *testing.T) {
	for _, text := range []string{"f\xfcr", "für", "caf\xe9", strings.Repeat("\xfc€", 5000)} {
		got, err := io.ReadAll(LenientReader(strings.NewReader("a\x00=\x00" + text)))
		if err != nil || string(got) != "a="+text {
			t.Errorf("%.20q is read as %.20q, %v", text, got, err)
		}
	}
}
