package why

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/operator/errs"
)

func TestRefs(t *testing.T) {
	for ref, want := range map[string]query{
		"https://discord.com/channels/1/2/3":          {Query: story.Query{Guild: 1, Channel: 2, Message: 3}},
		" <https://ptb.discordapp.com/channels/1/2> ": {Query: story.Query{Guild: 1, Channel: 2}},
		"discord.com/channels/@me/2/3?x=1":            {Query: story.Query{Channel: 2, Message: 3}},
		"`17-9f3a`":                                   {Query: story.Query{Pos: 17}, errorID: "17-9f3a"},
		"17":                                          {Query: story.Query{Pos: 17}},
		"1586140739522265089":                         {id: 1586140739522265089},
	} {
		got, err := parse("", api.WhyQuery{Ref: ref}, t0)
		if want.Since = got.Since; err != nil || got != want {
			t.Errorf("%q: %+v, %v", ref, got, err)
		}
	}
	for _, ref := range []string{
		"alice", "0", "-1", "0-9f3a", "17-9f3", "https://example.org/channels/1/2/3", "https://discord.com/channels/1",
		"https://discord.com/channels/1/2/99999999999999999999999", strings.Repeat("1", maxRef+1),
	} {
		if _, err := parse("", api.WhyQuery{Ref: ref}, t0); !errors.Is(err, errs.ErrBadRequest) {
			t.Errorf("%.40q: %v", ref, err)
		}
	}
}

func TestAnErrorIDNamesOneInteraction(t *testing.T) {
	f := command()
	q := query{errorID: interactions.ErrorID(f.Pos, uint64(f.Message))}
	if q.excludes(f) {
		t.Error("its own interaction is excluded")
	}
	if f.Message++; !q.excludes(f) {
		t.Error("another interaction at its position is taken")
	}
}

func TestCausesAreDocumented(t *testing.T) {
	source, err := os.ReadFile("causes.go")
	page, pageErr := os.ReadFile("../../docs/why.md")
	if err = errors.Join(err, pageErr); err != nil {
		t.Fatal(err)
	}
	codes := regexp.MustCompile(`cause\{"(\w+)"`).FindAllStringSubmatch(string(source), -1)
	if len(codes) == 0 {
		t.Fatal("causes.go has no causes")
	}
	for _, m := range codes {
		if !strings.Contains(string(page), "`"+m[1]+"`") {
			t.Errorf("docs/why.md lacks %s", m[1])
		}
	}
}
