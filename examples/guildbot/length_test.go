package main

import (
	"os"
	"regexp"
	"testing"
)

// TestLength counts the lines that aren't blank: main.go has no more than the same bot in another library.
func TestLength(t *testing.T) {
	t.Parallel()
	read := func(name string) []byte {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	lines := func(text []byte) int { return len(regexp.MustCompile(`(?m)^.*\S.*$`).FindAll(text, -1)) }
	ours := lines(read("main.go"))
	listings := regexp.MustCompile("(?s)```(\\w+)\\s(.*?)```").FindAllSubmatch(read("comparison.md"), -1)
	if len(listings) != 2 {
		t.Fatalf("%d listings, want 2", len(listings))
	}
	for _, listing := range listings {
		theirs := lines(listing[2])
		t.Logf("%s: %d lines, main.go: %d", listing[1], theirs, ours)
		if ours > theirs {
			t.Errorf("main.go is longer than the bot in %s", listing[1])
		}
	}
}
