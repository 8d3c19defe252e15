package userinput

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestParseRefuses names the line of what is no YAML, and what one doesn't see there.
func TestParseRefuses(t *testing.T) {
	t.Parallel()
	for yml, want := range map[string]string{
		"a:\n  b: 1\n\tc: 2\n": "3: the line begins with a tab", "\ta: 1\n": "1: the line begins with a tab", "a:\n\tb: 1\n": "2: the line begins with a tab",
		"a:\n  - b\n \t- c\n": "3: the line begins with a tab", "a: [b\n": "", "a: b: c\n": "1: mapping values", "a: 1\n---\nb: 1\n": "a second YAML document",
		"a:\u00a01\nb: 2\n": "1: the line contains a no-break space", "a: &x [*x]\n": "1: a YAML anchor's value refers to the anchor itself", "a: *x\n": "unknown anchor", "a: {[b]: c}\n": "1: a YAML key must be a scalar",
		strings.Repeat("[", 100_000): "depth", "a:\n  <<: 1\n": "2: the key << takes a mapping",
		"a: &a [x,x,x,x,x,x,x,x]\nb: &b [*a,*a,*a,*a,*a,*a,*a,*a]\nc: &c [*b,*b,*b,*b,*b,*b,*b,*b]\nd: &d [*c,*c,*c,*c,*c,*c,*c,*c]\ne: &e [*d,*d,*d,*d,*d,*d,*d,*d]\n" +
			"f: &f [*e,*e,*e,*e,*e,*e,*e,*e]\ng: [*f,*f,*f,*f,*f,*f,*f,*f]\n": "aliases expand",
	} {
		_, err := Parse([]byte(yml))
		line, why := Where(err)
		if err == nil || !strings.Contains(strings.TrimPrefix(string(rune('0'+line)), "0")+": "+why, want) {
			t.Errorf("%.40q: %d: %s, want %s", yml, line, why, want)
		}
	}
	for _, yml := range []string{"", "# nothing\n", "---\n", "a:\tb\n", "a: |\n  x\n  \ty\n"} {
		if _, err := Parse([]byte(yml)); err != nil {
			t.Errorf("%q: %v", yml, err)
		}
	}
}

func TestMergeKeys(t *testing.T) {
	t.Parallel()
	root, err := Parse([]byte(`
base: &base {a: 0123, b: base}
one: {<<: *base, b: own}
list: {c: own, <<: [{a: first, c: first}, *base]}
quoted: {"<<": name, value: <<}
`))
	var got map[string]map[string]string
	if err == nil {
		err = Decode(root, &got)
	}
	const want = "map[base:map[a:0123 b:base] list:map[a:first b:base c:own] one:map[a:0123 b:own] " +
		"quoted:map[<<:name value:<<]]"
	if fmt.Sprint(got) != want || err != nil {
		t.Errorf("got %v, %v, want %s", got, err, want)
	}
}

// TestParseTime has a time that grows with the file, and not with its square: that of
// the largest one would be minutes.
func TestParseTime(t *testing.T) {
	t.Parallel()
	var yml strings.Builder
	yml.WriteString("app:\n")
	for yml.Len() < 1<<20-10 {
		yml.WriteString("  k: 1\n")
	}
	begun := time.Now()
	if _, err := Parse([]byte(yml.String())); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(begun); took > 20*time.Second {
		t.Errorf("1 MiB takes %s", took)
	}
}
