package userinput

import (
	"encoding"
	"reflect"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// Fields returns a struct's fields by their names in YAML, those of inline structs too.
func Fields(t reflect.Type) map[string]reflect.StructField {
	out := make(map[string]reflect.StructField)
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
		case slices.Contains(strings.Split(options, ","), "inline") && base(f.Type).Kind() == reflect.Struct:
			for name, inner := range Fields(base(f.Type)) {
				inner.Index = slices.Concat(f.Index, inner.Index)
				out[name] = inner
			}
		case name == "":
			out[strings.ToLower(f.Name)] = f
		default:
			out[name] = f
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

// Value returns a node as maps, slices and single values, such as JSON has. Where t has a type for a single value, that
// decides what the value means, as in Decode. Elsewhere the value's look does.
func Value(n *yaml.Node, t reflect.Type) (value any, err error) {
	t = base(t)
	switch {
	case n.Kind == yaml.MappingNode:
		return mappingValue(n, t)
	case n.Kind == yaml.SequenceNode:
		itemType := anyType
		if t.Kind() == reflect.Slice {
			itemType = t.Elem()
		}
		list := make([]any, len(n.Content))
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = Value(n.Content[i], itemType)
		}
		return list, err
	case IsNull(n) && (n.Value == "" || !IsText(t)):
		return value, nil
	case t.Kind() == reflect.Interface:
		return valueByLook(n), nil
	}
	typed := reflect.New(t).Elem()
	err = decode(n, typed)
	return typed.Interface(), err
}

var anyType = reflect.TypeFor[any]()

func mappingValue(n *yaml.Node, t reflect.Type) (map[string]any, error) {
	var fields map[string]reflect.StructField
	if t.Kind() == reflect.Struct {
		fields = Fields(t)
	}
	values := make(map[string]any)
	for key, value := range Pairs(n) {
		valueType := anyType
		if field, isKnown := fields[Text(key)]; isKnown {
			valueType = field.Type
		}
		var err error
		if values[Text(key)], err = Value(value, valueType); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// valueByLook returns a bool, a uint64, a negative int64, a float64 or a string.
func valueByLook(n *yaml.Node) (value any) {
	if n.Decode(&value) != nil {
		return n.Value
	}
	switch v := value.(type) {
	case time.Time:
		return n.Value
	case float64:
		if !strings.Contains(n.Value, ".") { // such as a code or a long id, which has to keep its digits
			return n.Value
		}
	case int:
		if v < 0 {
			return int64(v)
		}
		return uint64(v)
	}
	return value
}
