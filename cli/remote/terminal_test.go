package remote

import (
	"bytes"
	"testing"

	"github.com/botnode/botnode/cli/terminal"
)

// TestArraysInPagesAreArrays: what is printed page by page is what PrintJSON prints of
// the whole.
func TestArraysInPagesAreArrays(t *testing.T) {
	type object struct {
		A string         `json:"a"`
		B map[string]int `json:"b"`
	}
	one, two := object{"<&>", map[string]int{"x": 1}}, object{A: "two"}
	for _, pages := range [][][]object{{{}}, {{one}}, {{one, two}}, {{one}, {two}}, {{}, {one}, {}, {two, one}, {}}} {
		var got, want bytes.Buffer
		show := JSONArray[object](&terminal.Printer{Out: &got})
		all := []object{}
		for i, page := range pages {
			all = append(all, page...)
			must(t, show(page, i == len(pages)-1))
		}
		if err := (&terminal.Printer{Out: &want}).PrintJSON(all); err != nil || got.String() != want.String() {
			t.Errorf("%v: %s\nwant %s", pages, &got, &want)
		}
	}
}
