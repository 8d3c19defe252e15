package userinput

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxNodes bounds the size of a document after its aliases are expanded.
const maxNodes = 1 << 20

// Parse parses a single YAML document, and returns nil for an empty document. The result has neither aliases nor
// merge keys (<<), but the values that they stand for.
func Parse(text []byte) (*yaml.Node, error) {
	dec := yaml.NewDecoder(bytes.NewReader(text))
	var doc, more yaml.Node
	err := dec.Decode(&doc)
	if errors.Is(err, io.EOF) {
		return nil, nil //nolint:nilnil // an empty file is right
	}
	if err != nil {
		return nil, unreadable(text, err)
	}
	if err := dec.Decode(&more); err == nil {
		return nil, errorAt(&more, "found a second YAML document; only one is allowed")
	} else if !errors.Is(err, io.EOF) {
		return nil, unreadable(text, err)
	}
	root := doc.Content[0]
	e := expander{sizes: make(map[*yaml.Node]int), lone: loneTags(text)}
	if _, err := e.expand(root); err != nil || IsNull(root) {
		return nil, err
	}
	return root, nil
}

var atLine = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)

// unreadable locates a syntax error, and points out invisible causes: tabs and no-break spaces.
func unreadable(text []byte, err error) error {
	m := atLine.FindStringSubmatch(err.Error())
	if m == nil {
		return err
	}
	line, _ := strconv.Atoi(m[1])
	if line == 0 && !strings.Contains(err.Error(), "unknown anchor") {
		line = 1 // the parser omits only line 1
	}
	lines := strings.Split(string(text), "\n")
	for n := max(line-1, 1); n <= min(line+1, len(lines)); n++ { // the parser counts some errors' lines from 0
		blank := lines[n-1][:len(lines[n-1])-len(strings.TrimLeft(lines[n-1], " \t"))]
		if strings.Contains(blank, "\t") {
			return &Error{n, 1, "the line begins with a tab: indent YAML with spaces"}
		}
		if strings.Contains(lines[n-1], "\u00a0") {
			return &Error{n, 1, "the line contains a no-break space (U+00A0): replace it with a regular space"}
		}
	}
	return &Error{line, 1, strings.TrimPrefix(err.Error(), m[0])}
}

// loneTags returns the line and column of each "!" that is followed by white space or the end of the text. Most of them
// are inside other values, and do no harm, because only the positions at which a value begins are looked up.
func loneTags(text []byte) map[[2]int]bool {
	out := make(map[[2]int]bool)
	line := 1
	column := 0
	for i, r := range string(text) {
		column++
		if r == '!' {
			atEnd := i+1 == len(text)
			if atEnd || bytes.IndexByte([]byte(" \t\n"), text[i+1]) >= 0 {
				out[[2]int{line, column}] = true
			}
		}
		if r == '\n' {
			line++
			column = 0
		}
	}
	return out
}

// expander replaces aliases and merge keys, and restores the tags that the parser drops.
type expander struct {
	sizes map[*yaml.Node]int // of each anchored node with its aliases expanded, or 0 while that is under way
	lone  map[[2]int]bool    // line and column of each lone !
}

// expand changes n in place, and returns the number of its values. An anchored node is expanded once.
func (e expander) expand(n *yaml.Node) (size int, err error) {
	if size, isBegun := e.sizes[n]; isBegun {
		if size == 0 {
			return 0, errorAt(n, "a YAML anchor's value refers to the anchor itself")
		}
		return size, nil
	}
	if n.Anchor != "" {
		e.sizes[n] = 0
		defer func() { e.sizes[n] = size }()
	}
	if n.Kind == yaml.ScalarNode && !HasTag(n) && e.lone[[2]int{n.Line, n.Column}] {
		n.Tag = "!"
		n.Style |= yaml.TaggedStyle
	}
	size = 1
	for i, child := range n.Content {
		if child.Kind == yaml.AliasNode {
			n.Content[i] = child.Alias
		}
		childSize, err := e.expand(n.Content[i])
		if err != nil {
			return 0, err
		}
		size += childSize
		if size > maxNodes {
			return 0, errorAt(n, fmt.Sprintf("YAML aliases expand to more than %d values", maxNodes))
		}
	}
	if n.Kind != yaml.MappingNode {
		return size, nil
	}
	brought, err := merge(n)
	return size + brought, err // or nested merges could copy the same pairs without a bound
}
