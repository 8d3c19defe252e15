package userinput

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
	yaml3 "go.yaml.in/yaml/v3"
)

// maxNodes bounds the size of a document after its aliases are expanded.
const maxNodes = 1 << 20

// Parse parses a single YAML document, and returns nil for an empty document. It parses with a different YAML library
// than the one that decodes the result, because the decoding library's parser takes time that is quadratic in the
// number of keys. The result has neither aliases nor merge keys (<<), but the values that they stand for.
func Parse(text []byte) (ast.Node, error) {
	dec := yaml3.NewDecoder(bytes.NewReader(text))
	var doc, more yaml3.Node
	err := dec.Decode(&doc)
	if errors.Is(err, io.EOF) {
		return nil, nil //nolint:nilnil // an empty file is right
	}
	if err != nil {
		return nil, unreadable(text, err)
	}
	if err := dec.Decode(&more); err == nil {
		return nil, syntax(more.Line, more.Column, "found a second YAML document; only one is allowed")
	} else if !errors.Is(err, io.EOF) {
		return nil, unreadable(text, err)
	}
	c := converter{done: make(map[*yaml3.Node]converted), lone: loneTags(text)}
	root, err := c.convert(doc.Content[0])
	if err != nil || root.node.Type() == ast.NullType {
		return nil, err
	}
	return root.node, nil
}

func syntax(line, column int, why string) error {
	return &yaml.SyntaxError{Message: why, Token: token.New("", "", &token.Position{Line: line, Column: column})}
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
			return syntax(n, 1, "the line begins with a tab: indent YAML with spaces")
		}
		if strings.Contains(lines[n-1], "\u00a0") {
			return syntax(n, 1, "the line contains a no-break space (U+00A0): replace it with a regular space")
		}
	}
	return syntax(line, 1, strings.TrimPrefix(err.Error(), m[0]))
}

// converted is a node for the decoder, and its size with aliases expanded.
type converted struct {
	node ast.Node
	size int
}

// converter converts the parser's nodes into the decoder's. An anchored node is converted once.
type converter struct {
	done map[*yaml3.Node]converted
	lone map[[2]int]bool // line and column of each lone !, which the parser drops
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

func (c converter) convert(n *yaml3.Node) (converted, error) {
	if n.Kind == yaml3.AliasNode {
		n = n.Alias
	}
	if got, ok := c.done[n]; ok {
		if got.node == nil {
			return got, syntax(n.Line, n.Column, "a YAML anchor's value refers to the anchor itself")
		}
		return got, nil
	}
	if n.Anchor != "" {
		c.done[n] = converted{}
	}
	got := converted{size: 1}
	pos := &token.Position{Line: n.Line, Column: n.Column}
	var children []ast.Node
	for _, child := range n.Content {
		one, err := c.convert(child)
		if err != nil {
			return got, err
		}
		got.size += one.size
		if got.size > maxNodes {
			return got, syntax(n.Line, n.Column, fmt.Sprintf("YAML aliases expand to more than %d values", maxNodes))
		}
		children = append(children, one.node)
	}
	switch n.Kind {
	case yaml3.MappingNode:
		own, merged, err := pairsOf(n, children)
		if err != nil {
			return got, err
		}
		got.size += len(merged) // or nested merges could copy the same pairs without a bound
		got.node = ast.Mapping(token.MappingStart("{", pos), false, withMerged(own, merged)...)
	case yaml3.SequenceNode:
		s := ast.Sequence(token.SequenceStart("[", pos), false)
		s.Values = children
		got.node = s
	default:
		got.node = c.single(n, pos)
	}
	if n.Anchor != "" {
		c.done[n] = got
	}
	return got, nil
}

// single converts a scalar.
func (c converter) single(n *yaml3.Node, pos *token.Position) ast.Node {
	name := ""
	if n.Style&yaml3.TaggedStyle != 0 {
		name = n.Tag
	} else if c.lone[[2]int{n.Line, n.Column}] {
		name = "!"
	}
	if name != "" {
		tag := ast.Tag(token.Tag(name, name, pos))
		tag.Value = plain(n, n.Style&^yaml3.TaggedStyle, pos)
		return tag
	}
	return plain(n, n.Style, pos)
}

// plain converts a value without its tag.
func plain(n *yaml3.Node, style yaml3.Style, pos *token.Position) ast.Node {
	if style != 0 { // in quotes, or a block
		return ast.String(token.DoubleQuote(n.Value, n.Value, pos))
	}
	tk := token.New(n.Value, n.Value, pos)
	if n.Value == "" {
		tk = token.New("null", "", pos)
		tk.Type = token.ImplicitNullType
	}
	switch tk.Type {
	case token.NullType, token.ImplicitNullType:
		return ast.Null(tk)
	case token.BoolType:
		return ast.Bool(tk)
	case token.IntegerType, token.BinaryIntegerType, token.OctetIntegerType, token.HexIntegerType:
		return ast.Integer(tk)
	case token.FloatType:
		return ast.Float(tk)
	case token.InfinityType:
		return ast.Infinity(tk)
	case token.NanType:
		return ast.Nan(tk)
	}
	return ast.String(token.String(n.Value, n.Value, pos))
}
