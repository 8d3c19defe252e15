package routes

import (
	"maps"
	"slices"
	"testing"
)

func TestPatternsOfCustomIDs(t *testing.T) {
	t.Parallel()
	routes := New[string]()
	for _, p := range []string{"vote/{poll}/{choice}", "vote/{poll}/close", "{any}", "vote", "vote/7/{choice}"} {
		routes.Modal(p, p)
	}
	for id, want := range map[string]string{
		"vote":            "vote",
		"other":           "{any} any=other",
		"vote/1/yes":      "vote/{poll}/{choice} choice=yes poll=1",
		"vote/1/close":    "vote/{poll}/close poll=1",
		"vote/7/yes":      "vote/7/{choice} choice=yes",
		"vote/7/close":    "vote/7/{choice} choice=close",
		"vote//yes":       "",
		"vote/1":          "",
		"vote/1/yes/more": "",
		"":                "",
	} {
		r, found := routes.Find([]byte(`{"type":5,"data":{"custom_id":"` + id + `"}}`))
		took := r.Do
		for _, name := range slices.Sorted(maps.Keys(r.Vars)) {
			took += " " + name + "=" + r.Vars[name]
		}
		if took != want || found != (want != "") || found && r.Name != "modal "+r.Do {
			t.Errorf("%q: %q, %+v, want %q", id, took, r, want)
		}
	}
}

func TestBracesThatAreNoVariable(t *testing.T) {
	t.Parallel()
	routes := New[string]()
	for _, p := range []string{"vote:{x}", "vote/{x}", "a/{x}-{y}", "plain"} {
		routes.Component(p, p)
	}
	if got, want := routes.LiteralBraces(), []string{"a/{x}-{y}", "vote:{x}"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
