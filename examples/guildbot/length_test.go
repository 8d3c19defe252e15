package main

import (
	"os"
	"regexp"
	"testing"
)

// TestLength counts the lines that aren't blank: main.go has no more than the same bot in discord.py.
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
	listing := regexp.MustCompile("(?s)```python\\s(.*?)```").FindSubmatch(read("comparison.md"))
	if listing == nil {
		t.Fatal("comparison.md has no listing in Python")
	}
	theirs := lines(listing[1])
	t.Logf("discord.py: %d lines, main.go: %d", theirs, ours)
	if ours > theirs {
		t.Error("main.go is longer than the bot in discord.py")
	}
}
