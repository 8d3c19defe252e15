package userinput

import (
	"encoding"
	"maps"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// Decode fills v, a pointer, from a YAML node. The field's type decides what a value means, not the
// value's look: 0123 is a text in a string field, and 123 in a number field. Errors give the
// position and don't quote values.
func Decode(n ast.Node, v any) error { return DecodeAs(n, reflect.TypeOf(v).Elem(), v, yaml.Strict()) }

// DecodeAs is Decode with the values interpreted for type t instead of v's type.
func DecodeAs(n ast.Node, t reflect.Type, v any, opts ...yaml.DecodeOption) error {
	n, err := fit(n, t)
	if err != nil {
		return err
	}
	return yaml.NodeToValue(n, v, opts...)
}

// Fields returns the types of a struct's fields by their names in YAML, those of
// inline structs too.
func Fields(t reflect.Type) map[string]reflect.Type {
	out := make(map[string]reflect.Type)
	for f := range t.Fields() {
		tag := f.Tag.Get("yaml")
		if tag == "" {
			tag = f.Tag.Get("json")
		}
		name, options, _ := strings.Cut(tag, ",")
		unexported := !f.IsExported() && !f.Anonymous
		if unexported || name == "-" {
			continue
		}
		switch {
		case slices.Contains(strings.Split(options, ","), "inline"):
			if inner := base(f.Type); inner.Kind() == reflect.Struct {
				maps.Copy(out, Fields(inner))
			}
		case name == "":
			out[strings.ToLower(f.Name)] = f.Type
		default:
			out[name] = f.Type
		}
	}
	return out
}

func base(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// IsText reports whether a field takes any text.
func IsText(t reflect.Type) bool {
	t = base(t)
	if ownYAML(t) {
		return false
	}
	return t.Kind() == reflect.String || reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// ownYAML reports whether a type reads YAML by a method of its own.
func ownYAML(t reflect.Type) bool {
	_, ok := reflect.PointerTo(t).MethodByName("UnmarshalYAML")
	return ok
}

// fit converts a node so that the decoder reads it as intended for type t. It never modifies n,
// which another program may read as another type.
func fit(n ast.Node, t reflect.Type) (ast.Node, error) {
	if t.Kind() == reflect.Pointer {
		if n.Type() == ast.NullType {
			return n, nil
		}
		return fit(n, t.Elem())
	}
	if ownYAML(t) {
		return n, nil
	}
	var err error
	switch n := n.(type) {
	case *ast.TagNode:
		return tagged(n, t)
	case *ast.MappingNode:
		c := *n
		c.Values = make([]*ast.MappingValueNode, len(n.Values))
		for i, v := range n.Values {
			if c.Values[i], err = pair(v, t); err != nil {
				return nil, err
			}
		}
		return &c, nil
	case *ast.MappingValueNode:
		return pair(n, t)
	case *ast.SequenceNode:
		if t.Kind() != reflect.Slice && t.Kind() != reflect.Array {
			return n, nil
		}
		c := *n
		c.Values = make([]ast.Node, len(n.Values))
		for i, v := range n.Values {
			if c.Values[i], err = fit(v, t.Elem()); err != nil {
				return nil, err
			}
		}
		return &c, nil
	case ast.ScalarNode:
		return scalar(n, t)
	}
	return n, nil
}

// pair fits a key and its value in a struct or a map.
func pair(n *ast.MappingValueNode, t reflect.Type) (_ *ast.MappingValueNode, err error) {
	c := *n
	switch {
	case t.Kind() == reflect.Struct:
		if field, ok := Fields(t)[Key(n)]; ok {
			c.Value, err = fit(n.Value, field)
		}
	case t.Kind() == reflect.Map:
		key, bad := fit(n.Key, t.Key())
		if bad != nil {
			return nil, bad
		}
		if k, ok := key.(ast.MapKeyNode); ok {
			c.Key = k
		}
		c.Value, err = fit(n.Value, t.Elem())
	}
	return &c, err
}

// tagged fits a value that YAML reads as having a tag, because it begins with "!". In a text field, the author meant
// the "!" as a character, as in a command prefix.
func tagged(n *ast.TagNode, t reflect.Type) (ast.Node, error) {
	switch {
	case !IsText(t):
		return n, nil
	case n.Start.Value == string(token.StringTag):
		return fit(n.Value, t)
	case n.Value.GetToken().Type == token.ImplicitNullType:
		return textNode(n.Start, n.Start.Value), nil
	}
	return nil, typeError(n, "a string that starts with ! must be quoted")
}

// scalar fits a single value.
func scalar(n ast.ScalarNode, t reflect.Type) (ast.Node, error) {
	tk := n.GetToken()
	if tk.Type == token.ImplicitNullType {
		return n, nil
	}
	text := written(n)
	switch {
	case t == reflect.TypeFor[time.Time]():
		return n, nil
	case t == reflect.TypeFor[time.Duration]():
		d, err := Duration(text)
		if err != nil {
			return nil, typeError(n, err.Error())
		}
		return textNode(tk, d.String()), nil
	case IsText(t):
		return textNode(tk, text), nil
	case n.Type() == ast.NullType:
		return n, nil
	}
	switch t.Kind() {
	case reflect.Bool:
		v, err := Bool(text)
		if err != nil {
			return nil, typeError(n, err.Error())
		}
		return &ast.BoolNode{BaseNode: &ast.BaseNode{}, Token: tk, Value: v}, nil
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v, err := Whole(text)
		switch {
		case err != nil:
			return nil, typeError(n, err.Error())
		case v.Sign() < 0 && t.Kind() >= reflect.Uint:
			return nil, typeError(n, "must not be negative")
		case v.IsInt64():
			return &ast.IntegerNode{BaseNode: &ast.BaseNode{}, Token: tk, Value: v.Int64()}, nil
		case v.IsUint64():
			return &ast.IntegerNode{BaseNode: &ast.BaseNode{}, Token: tk, Value: v.Uint64()}, nil
		}
		return nil, typeError(n, errLarge.Error())
	case reflect.Float32, reflect.Float64:
		if v, _, err := big.ParseFloat(strings.TrimSpace(text), 0, precision, big.ToNearestEven); err == nil {
			number, _ := v.Float64()
			return &ast.FloatNode{BaseNode: &ast.BaseNode{}, Token: tk, Value: number}, nil
		}
	}
	return n, nil
}

// written returns a value as it stands in the file.
func written(n ast.ScalarNode) string {
	switch n := n.(type) {
	case *ast.StringNode:
		return n.Value
	case *ast.LiteralNode:
		return n.Value.Value
	}
	return n.GetToken().Value
}

func textNode(tk *token.Token, text string) *ast.StringNode {
	return &ast.StringNode{BaseNode: &ast.BaseNode{}, Token: tk, Value: text}
}

func typeError(n ast.Node, why string) error {
	return &yaml.SyntaxError{Message: why, Token: n.GetToken()}
}
