package userinput

import (
	"errors"
	"reflect"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// Mapping puts pairs, of one file or of several places, into one mapping.
func Mapping(pairs []*ast.MappingValueNode) *ast.MappingNode {
	return ast.Mapping(token.New("{", "{", new(token.Position)), false, pairs...)
}

// Key returns the key of a pair.
func Key(n *ast.MappingValueNode) string { return n.Key.GetToken().Value }

// Pair makes a pair of a key and a value.
func Pair(key string, value ast.Node) *ast.MappingValueNode {
	return ast.MappingValue(token.New(":", ":", new(token.Position)), typedText(key), value)
}

func typedText(text string) *ast.StringNode {
	return textNode(token.New(text, text, new(token.Position)), text)
}

// Variable converts an environment variable's text into a node for a field of type t. A text field
// gets it unchanged. Otherwise it is parsed as YAML, and a list needs no brackets.
func Variable(text string, t reflect.Type) ast.Node {
	if IsText(t) {
		return typedText(text)
	}
	n, err := Parse([]byte(text))
	read := err == nil && n != nil
	if kind := base(t).Kind(); kind != reflect.Slice && kind != reflect.Array {
		if read {
			return n
		}
		return typedText(text)
	}
	if read && n.Type() == ast.SequenceType {
		return n
	}
	list := ast.Sequence(token.New("[", "[", new(token.Position)), true)
	for word := range strings.SplitSeq(text, ",") {
		list.Values = append(list.Values, typedText(strings.TrimSpace(word)))
	}
	return list
}

// Where splits a YAML error into its line (0 if unknown) and its message.
func Where(err error) (line int, why string) {
	if err == nil {
		return 0, ""
	}
	var y yaml.Error
	if !errors.As(err, &y) {
		return 0, err.Error()
	}
	if tk := y.GetToken(); tk != nil && tk.Position != nil {
		line = tk.Position.Line
	}
	return line, y.GetMessage()
}
