package userinput

import (
	"errors"
	"fmt"
	"iter"
	"reflect"
	"strings"

	"go.yaml.in/yaml/v3"
)

const stringTag, nullTag = "!!str", "!!null"

// Mapping returns a mapping of keys and values, which alternate.
func Mapping(content ...*yaml.Node) *yaml.Node {
	return &yaml.Node{Kind: yaml.MappingNode, Content: content}
}

// String returns a text as if it were in quotes.
func String(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Tag: stringTag, Value: text}
}

// Pairs yields the keys and values of a mapping.
func Pairs(n *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) {
		for i := 0; i < len(n.Content); i += 2 {
			if !yield(n.Content[i], n.Content[i+1]) {
				return
			}
		}
	}
}

// Without returns a copy of a mapping without the keys that another mapping has.
func Without(n, other *yaml.Node) *yaml.Node {
	isDropped := make(map[string]bool)
	for key := range Pairs(other) {
		isDropped[Text(key)] = true
	}
	rest := Mapping()
	for key, value := range Pairs(n) {
		if !isDropped[Text(key)] {
			rest.Content = append(rest.Content, key, value)
		}
	}
	return rest
}

// IsNull reports whether a value is left out, or is a word such as null.
func IsNull(n *yaml.Node) bool { return n.Tag == nullTag }

// HasTag reports whether a single value begins with "!", which YAML takes for a tag.
func HasTag(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Style&yaml.TaggedStyle != 0 }

// Text returns a key or a single value as it is typed, or its tag if it has one.
func Text(n *yaml.Node) string {
	if HasTag(n) {
		return n.Tag
	}
	return n.Value
}

// Variable converts an environment variable's text into a node for a field of type t. A text field
// gets it unchanged. Otherwise it is parsed as YAML, and a list needs no brackets.
func Variable(text string, t reflect.Type) *yaml.Node {
	if IsText(t) {
		return String(text)
	}
	n, err := Parse([]byte(text))
	read := err == nil && n != nil
	if kind := base(t).Kind(); kind != reflect.Slice && kind != reflect.Array {
		if read {
			return n
		}
		return String(text)
	}
	if read && n.Kind == yaml.SequenceNode {
		return n
	}
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for word := range strings.SplitSeq(text, ",") {
		list.Content = append(list.Content, String(strings.TrimSpace(word)))
	}
	return list
}

// Error is a fault at a place in a YAML document. Line is 0 if the place is unknown.
type Error struct {
	Line, Column int
	Why          string
}

// Error implements error.
func (e *Error) Error() string { return fmt.Sprintf("[%d:%d] %s", e.Line, e.Column, e.Why) }

func errorAt(n *yaml.Node, why string) error { return &Error{n.Line, n.Column, why} }

// Where splits a YAML error into its line (0 if unknown) and its message.
func Where(err error) (line int, why string) {
	if err == nil {
		return 0, ""
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Line, e.Why
	}
	return 0, err.Error()
}
