package userinput

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestDuration(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "90s": 90 * time.Second, "1d": day, " 1.5d\r": 36 * time.Hour, "2w": 14 * day, "1d12h": 36 * time.Hour,
		"1d 12h": 36 * time.Hour, "5 min": 5 * time.Minute, "-1d": -day, "+.5d": day / 2, "010d": 10 * day,
	} {
		if got, err := Duration(text); got != want || err != nil {
			t.Errorf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "-", "1", "d", "1d2", "1M", "1y", "1,5d", "1d-1h", "--1d", "200000d", "1e3d"} {
		if got, err := Duration(text); err == nil {
			t.Errorf("%q is taken for %v", text, got)
		}
	}
}

func TestSize(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{
		"0": 0, "256": 256 << 20, "1e3": 1000 << 20, "256MiB": 256 << 20, "256 mib": 256 << 20, "256Mi": 256 << 20,
		"256M": 256 << 20, "256MB": 256e6, "1.5GiB": 3 << 29, "7B": 7, "0GB": 0,
	} {
		if got, err := Size(text, 1<<20); got != want || err != nil {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "MiB", "-1", "-1MiB", "1.5", "1,5GB", "1GiB 5MiB", "5 Mbit",
		"9000000TiB", "1e18"} {
		if got, err := Size(text, 1<<20); err == nil {
			t.Errorf("%q is taken for %d", text, got)
		}
	}
}

// FuzzUnits: what is read can be written and read again, and Go's durations keep their meaning.
func FuzzUnits(f *testing.F) {
	for _, seed := range []string{"1d12h", "-1.5w", "256MiB", "1e3", ".5 GB", "1h0.1µs", "9223372036854775807ns"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := Duration(text)
		if want, bad := time.ParseDuration(text); bad == nil && (err != nil || d != want) {
			t.Errorf("%v, %v; Go reads %v", d, err, want)
		}
		if again, bad := Duration(d.String()); bad != nil || again != d {
			t.Errorf("%v is read as %v, %v", d, again, bad)
		}
		n, _ := Size(text, 1)
		if again, bad := Size(strconv.FormatInt(n, 10)+"B", 1<<20); bad != nil || again != n {
			t.Errorf("%d is read as %d, %v", n, again, bad)
		}
	})
}

func TestHome(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("~/data", 0o700); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"~/bk": filepath.Join(home, "bk"), "~/data": "~/data", "a/~/b": "a/~/b",
		"~no-such-user/x": "~no-such-user/x", "": "",
	} {
		if got, err := Home(path); got != want || err != nil {
			t.Errorf("%q: %q, %v; want %q", path, got, err, want)
		}
	}
	t.Setenv("HOME", "")
	if got, err := Home("~/bk"); err == nil || !strings.Contains(err.Error(), "use an absolute path") {
		t.Errorf("without a home: %q, %v", got, err)
	}
}
