package ssh

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestParseHost(t *testing.T) {
	for text, want := range map[string]Host{
		"a":                     {Name: "a"},
		"root@bot-1.example":    {User: "root", Name: "bot-1.example"},
		"first.last@10.0.0.1:2": {User: "first.last", Name: "10.0.0.1", Port: 2},
		"root@2001:db8::1":      {User: "root", Name: "2001:db8::1"},
		"[2001:db8::1]":         {Name: "2001:db8::1"},
		"[::1]:2222":            {Name: "::1", Port: 2222},
	} {
		if got, err := ParseHost(text); err != nil || got != want {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{
		"", "@a", "root@", "-a", "root@-a", "-l@a", "a b", "a;b", "$(a)", "`a`@b", "a\nb", "a%h", "a:", "a:0", "a:65536",
		"ssh://a", "a@b@c", "fe80::1%$(a)", "a,b", strings.Repeat("a", maxHost+1),
	} {
		if got, err := ParseHost(text); err == nil {
			t.Errorf("%q is accepted as %+v", text, got)
		}
	}
}

func TestAnAcceptedHostIsPlainAndReadsBack(t *testing.T) {
	pieces := strings.Fields(`a b 1 22 - . _ @ : :: [ ] % $ ' " ; / \`)
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		var text strings.Builder
		for range 1 + random.IntN(7) {
			text.WriteString(pieces[random.IntN(len(pieces))])
		}
		h, err := ParseHost(text.String())
		if err != nil {
			continue
		}
		for _, name := range []string{h.User, h.Name} {
			if strings.HasPrefix(name, "-") || strings.ContainsAny(name, `@[]%$'";/\`) {
				t.Fatalf("%q gives the name %q", text.String(), name)
			}
		}
		if again, err := ParseHost(h.String()); err != nil || again != h {
			t.Fatalf("%q gives %+v, and then %+v, %v", text.String(), h, again, err)
		}
	}
}

func TestIsLocalhost(t *testing.T) {
	for text, want := range map[string]bool{
		"root@localhost": true, "LocalHost:22": true, "127.0.0.1": true, "[::1]": true,
		"localhost:2222": false, "localhost.example.org": false, "root@192.0.2.1": false,
	} {
		if h, err := ParseHost(text); err != nil || h.IsLocalhost() != want {
			t.Errorf("%s: want %v: %v", text, want, err)
		}
	}
}
