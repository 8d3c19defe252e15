package project

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/hosts/ssh"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestASavedFileIsFoundFromBelow(t *testing.T) {
	f := New(t.TempDir())
	if _, err := Find(f.Dir); !errors.Is(err, ErrNoFile) {
		t.Fatalf("before the file is saved: %v", err)
	}
	f.Hosts = []ssh.Host{{User: "root", Name: "a"}, {Name: "::1", Port: 2222}, {Name: "007"}}
	f.Command = []string{"node", "", "no", "1e3", "~", `a "b" \ #c`, "two\nlines\t\a\u2028", "böt🙂.js", "*x", "$HOME"}
	must(t, f.Save())
	below := filepath.Join(f.Dir, "src", "commands")
	must(t, os.MkdirAll(below, 0o700))
	got, err := Find(below)
	if err != nil || !reflect.DeepEqual(got, f) {
		t.Errorf("got %+v, %v, want %+v", got, err, f)
	}
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	const good = "id: 00123456\nhosts:\n  - root@a\n"
	for name, c := range map[string]struct{ text, wantErr string }{
		"plain":           {good, ""},
		"BOM and CRLF":    {"\ufeff" + strings.ReplaceAll(good, "\n", "\r\n"), ""},
		"UTF-16":          {"\xff\xfe" + strings.Join(strings.Split(good, ""), "\x00") + "\x00", ""},
		"empty":           {"", "the id is missing"},
		"a path as id":    {"id: ../../other\nhosts: [a]", "the id is missing"},
		"no hosts":        {"id: 00123456", "no hosts"},
		"an option":       {"id: 00123456\nhosts: ['-oProxyCommand=x']", "invalid host"},
		"a host twice":    {"id: 00123456\nhosts: [a, a]", "listed twice"},
		"an unknown key":  {good + "host: b\n", FileName + ":4"},
		"a merge's marks": {"<<<<<<< HEAD\n" + good, FileName},
		"too large":       {good + strings.Repeat("#\n", maxFile), "too large"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			must(t, os.WriteFile(filepath.Join(dir, FileName), []byte(c.text), 0o600))
			f, err := Read(dir)
			if c.wantErr != "" {
				if err == nil || !strings.Contains(err.Error(), c.wantErr) {
					t.Fatalf("got %v, want %q", err, c.wantErr)
				}
				return
			}
			if err != nil || f.ID != "00123456" || f.Hosts[0].String() != "root@a" {
				t.Errorf("got %+v, %v", f, err)
			}
		})
	}
}

func TestSecretsArePrivateAndKnowTheirHosts(t *testing.T) {
	config := t.TempDir()
	env := func(string) (string, bool) { return config, true }
	f := New(t.TempDir())
	s, err := f.Secrets(env)
	must(t, err)
	s.Hosts = []string{"root@a"}
	s.AdminToken = "hush"
	must(t, s.Save())
	again, err := f.Secrets(env)
	if err != nil || !reflect.DeepEqual(again, s) {
		t.Fatalf("got %+v, %v", again, err)
	}
	for h, want := range map[ssh.Host]bool{
		{User: "root", Name: "a"}:           true,
		{User: "root", Name: "b"}:           false,
		{User: "guest", Name: "a"}:          false,
		{User: "root", Name: "a", Port: 23}: false,
	} {
		if s.MadeFor(h) != want {
			t.Errorf("MadeFor(%s) isn't %v", h, want)
		}
	}
	path := filepath.Join(s.Dir, secretsName)
	for _, private := range []string{s.Dir, path} {
		info, err := os.Stat(private)
		must(t, err)
		if runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %s", private, info.Mode())
		}
	}
	must(t, os.WriteFile(path, []byte(`{"admin_token": hush}`), 0o600))
	if _, err := f.Secrets(env); err == nil || !strings.Contains(err.Error(), "is damaged") {
		t.Errorf("a damaged file: %v", err)
	}
}
