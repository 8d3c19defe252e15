package datakey

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

const (
	keyA = "0LOEuVYmtDW8Nv0hkDd5ZzIy4oBmN3vTq1XxJ2cR6aE="
	keyB = "b1946ac92492d2347c6235b4d2611184b1946ac92492d2347c6235b4d2611184"
)

func saved(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func outside(t *testing.T, lines ...string) Outside {
	t.Helper()
	keys, err := ReadOutside(saved(t, strings.Join(lines, "\n")))
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

// contents returns the names and bytes of a directory's files.
func contents(t *testing.T, dir string) (all string) {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, name := range names {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all += name + string(b)
	}
	return all
}

// TestKeyMovesOutsideAndIsReplaced: the data key stays the same, and a refusal changes nothing.
func TestKeyMovesOutsideAndIsReplaced(t *testing.T) {
	dir := t.TempDir()
	made, err := Open(dir, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		what   string
		keys   Outside
		want   error
		inside bool
	}{
		{"a restart", nil, nil, true},
		{"the first outside key", outside(t, keyA), nil, false},
		{"none", nil, ErrNeeded, false},
		{"another", outside(t, keyB), ErrWrong, false},
		{"a new one above the old", outside(t, keyB, keyA), nil, false},
		{"the old one", outside(t, keyA), ErrWrong, false},
		{"the new one", outside(t, keyB), nil, false},
	} {
		before := contents(t, dir)
		k, err := Open(dir, made.ID(), step.keys)
		if !errors.Is(err, step.want) || err == nil && k.Derive("x") != made.Derive("x") {
			t.Fatalf("%s: %v, %v; want %v, %v", step.what, k, err, made, step.want)
		}
		after := contents(t, dir)
		if err != nil && after != before {
			t.Errorf("%s: the directory has changed", step.what)
		}
		if strings.Contains(after, base64.StdEncoding.EncodeToString(made.secret)) != step.inside {
			t.Errorf("%s: the key is in the directory: %v", step.what, !step.inside)
		}
	}
}

// TestLostKeyIsNeverMadeAnew: a directory that needs a key gets no other, and damage isn't called a wrong key.
func TestLostKeyIsNeverMadeAnew(t *testing.T) {
	keys := outside(t, keyA)
	for what, harm := range map[string]func(dir, file string) error{
		"removed": func(_, file string) error { return os.Remove(file) },
		"cut off": func(_, file string) error { return os.Truncate(file, 30) },
		"another directory's": func(dir, file string) error {
			err := os.Remove(file)
			_, bad := Open(dir, "", keys)
			return errors.Join(err, bad)
		},
	} {
		dir := t.TempDir()
		k, err := Open(dir, "", keys)
		if err := errors.Join(err, harm(dir, filepath.Join(dir, FileName))); err != nil {
			t.Fatal(err)
		}
		before := contents(t, dir)
		if _, err := Open(dir, k.ID(), keys); !errors.Is(err, ErrLost) || contents(t, dir) != before {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestKeyFilesAsPeopleSaveThem(t *testing.T) {
	wide := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(keyA + "\r\n")) {
		wide = append(wide, byte(u), byte(u>>8))
	}
	want := outside(t, keyA)[0].ID()
	for _, text := range []string{keyA + "\n", "\ufeff" + keyA + "\r\n", string(wide), "# of joe\n\n  " + keyA + " \n"} {
		if keys, err := ReadOutside(saved(t, text)); err != nil || len(keys) != 1 || keys[0].ID() != want {
			t.Errorf("%q: %v, %v", text, keys, err)
		}
	}
	binary, long := strings.Repeat("hunter2\x01", 5), strings.Repeat("hunter2", 1000)
	for _, text := range []string{"", "\n", "hunter2", keyA + "\nhunter2", "hunter2: " + keyA, binary, long} {
		if _, err := ReadOutside(saved(t, text)); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.40q: %v", text, err)
		}
	}
}

// TestDerivedKeysNeverChange: stored data depends on them.
func TestDerivedKeysNeverChange(t *testing.T) {
	k := &Key{bytes.Repeat([]byte{7}, size)}
	const want = "14bad9453a6b3bf3087885a2ac72f2b0b997d9c657dc61d5dd083a9f30a55547"
	if got := k.Derive("snapshots"); hex.EncodeToString(got[:]) != want {
		t.Errorf("%x", got)
	}
	box := k.AEAD("a").Seal(nil, nil, []byte("text"), nil)
	if _, err := k.AEAD("b").Open(nil, nil, box, nil); err == nil {
		t.Error("two purposes have one key")
	}
	if bytes.Equal(box, k.AEAD("a").Seal(nil, nil, []byte("text"), nil)) {
		t.Error("a nonce is used twice")
	}
	if shown, want := fmt.Sprintf("%v %#v", k, k), "data key "+k.ID(); shown != want+" "+want {
		t.Errorf("a key is shown as %s", shown)
	}
}
