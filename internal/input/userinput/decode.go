package userinput

import (
	"encoding"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// Decode fills v, a pointer, from a node of Parse. The field's type decides what a value means, not the value's look:
// 0123 is a text in a string field, and 123 in a number field. A field without a value keeps what it has. Errors give
// the position and don't quote values.
//
// The library's own decoder would read 010 as 8, refuse a number in quotes, and quote secrets in its errors.
func Decode(n *yaml.Node, v any) error { return decode(n, reflect.ValueOf(v).Elem()) }

func decode(n *yaml.Node, v reflect.Value) error {
	err := decodeByType(n, v)
	if _, hasPosition := errors.AsType[*Error](err); err == nil || hasPosition {
		return err
	}
	return errorAt(n, err.Error())
}

func decodeByType(n *yaml.Node, v reflect.Value) error {
	t := v.Type()
	switch {
	case t.Kind() == reflect.Pointer && IsNull(n):
		v.SetZero()
		return nil
	case t.Kind() == reflect.Pointer:
		return decode(n, pointee(v))
	case IsNull(n) && (n.Value == "" || t.Kind() != reflect.String): // in a string, null is a word
		return nil
	case ownYAML(t):
		return decodeOwn(n, v.Addr().Interface())
	case IsText(t):
		return decodeText(n, v)
	}
	switch t.Kind() {
	case reflect.Struct, reflect.Map:
		return decodeMapping(n, v)
	case reflect.Slice, reflect.Array:
		return decodeList(n, v)
	case reflect.Interface:
		value, err := Value(n, t)
		if value != nil && reflect.TypeOf(value).AssignableTo(t) {
			v.Set(reflect.ValueOf(value))
		}
		return err
	}
	if n.Kind != yaml.ScalarNode {
		return errNoScalar
	}
	return decodeScalar(n.Value, v)
}

var errNoScalar = errors.New("a single value is expected, not a list or a mapping")

// pointee returns what v points to, and makes that first if v is nil.
func pointee(v reflect.Value) reflect.Value {
	if v.IsNil() {
		v.Set(reflect.New(v.Type().Elem()))
	}
	return v.Elem()
}

// decodeOwn calls the method UnmarshalYAML, which may take a node, a function or the value's text.
func decodeOwn(n *yaml.Node, pointer any) error {
	own, takesText := pointer.(interface{ UnmarshalYAML(text []byte) error })
	switch {
	case !takesText:
		return n.Decode(pointer)
	case n.Kind == yaml.ScalarNode:
		return own.UnmarshalYAML([]byte(Text(n)))
	}
	text, err := yaml.Marshal(n)
	if err != nil {
		return err
	}
	return own.UnmarshalYAML(text)
}

// decodeText reads a value as it is typed. YAML takes a leading "!" for a tag, but the author meant a character, as in
// a command prefix.
func decodeText(n *yaml.Node, v reflect.Value) error {
	text := n.Value
	switch {
	case n.Kind != yaml.ScalarNode:
		return errNoScalar
	case v.Type() == reflect.TypeFor[time.Time]():
		return decodeByLibrary(text, v, "must be a date or a time, such as 2026-01-31T12:00:00Z")
	case HasTag(n) && n.Tag != stringTag:
		if n.Value != "" || n.Style != yaml.TaggedStyle {
			return errors.New("a string that starts with ! must be quoted")
		}
		text = n.Tag
	}
	if own, ok := reflect.TypeAssert[encoding.TextUnmarshaler](v.Addr()); ok {
		return own.UnmarshalText([]byte(text))
	}
	v.SetString(text)
	return nil
}

// decodeMapping changes the named fields of a struct, or replaces a map.
func decodeMapping(n *yaml.Node, v reflect.Value) error {
	if err := checkMapping(n); err != nil {
		return err
	}
	if v.Kind() == reflect.Struct {
		return decodeStruct(n, v)
	}
	v.Set(reflect.MakeMap(v.Type()))
	for key, value := range Pairs(n) {
		mapKey := reflect.New(v.Type().Key()).Elem()
		mapValue := reflect.New(v.Type().Elem()).Elem()
		if err := decode(key, mapKey); err != nil {
			return err
		}
		if err := decode(value, mapValue); err != nil {
			return err
		}
		v.SetMapIndex(mapKey, mapValue)
	}
	return nil
}

func checkMapping(n *yaml.Node) error {
	if n.Kind != yaml.MappingNode {
		return errors.New("a mapping is expected")
	}
	seen := make(map[string]bool)
	for key := range Pairs(n) {
		if seen[Text(key)] {
			return errorAt(key, fmt.Sprintf("duplicate key %q", Text(key)))
		}
		seen[Text(key)] = true
	}
	return nil
}

func decodeStruct(n *yaml.Node, v reflect.Value) error {
	fields := Fields(v.Type())
	for key, value := range Pairs(n) {
		field, isKnown := fields[Text(key)]
		if !isKnown {
			return errorAt(key, fmt.Sprintf("unknown field %q", Text(key)))
		}
		target := v
		for _, index := range field.Index {
			if target.Kind() == reflect.Pointer {
				target = pointee(target)
			}
			target = target.Field(index)
		}
		if err := decode(value, target); err != nil {
			return err
		}
	}
	return nil
}

func decodeList(n *yaml.Node, v reflect.Value) error {
	switch {
	case n.Kind != yaml.SequenceNode:
		return errors.New("a sequence is expected")
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
	case len(n.Content) > v.Len():
		return fmt.Errorf("must have at most %d items", v.Len())
	default:
		v.SetZero()
	}
	for i, item := range n.Content {
		if err := decode(item, v.Index(i)); err != nil {
			return err
		}
	}
	return nil
}

func decodeScalar(text string, v reflect.Value) error {
	switch {
	case v.Type() == reflect.TypeFor[time.Duration]():
		d, err := Duration(text)
		v.SetInt(int64(d))
		return err
	case v.Kind() == reflect.Bool:
		isTrue, err := Bool(text)
		v.SetBool(isTrue)
		return err
	case v.CanInt() || v.CanUint():
		return decodeWhole(text, v)
	case v.CanFloat():
		return decodeFloat(text, v)
	}
	return fmt.Errorf("a field of the type %s can't be set", v.Type())
}

func decodeWhole(text string, v reflect.Value) error {
	n, err := Whole(text)
	switch {
	case err != nil:
		return err
	case v.CanInt() && n.IsInt64() && !v.OverflowInt(n.Int64()):
		v.SetInt(n.Int64())
	case v.CanUint() && n.Sign() < 0:
		return errors.New("must not be negative")
	case v.CanUint() && n.IsUint64() && !v.OverflowUint(n.Uint64()):
		v.SetUint(n.Uint64())
	default:
		return fmt.Errorf("%w: it overflows %s", errLarge, v.Kind())
	}
	return nil
}

func decodeFloat(text string, v reflect.Value) error {
	parsed, _, err := big.ParseFloat(strings.TrimSpace(text), 0, precision, big.ToNearestEven)
	if err != nil {
		return decodeByLibrary(text, v, "must be a number") // .inf and .nan
	}
	number, _ := parsed.Float64()
	v.SetFloat(number)
	return nil
}

// decodeByLibrary reads a text as if it had no quotes. It replaces the library's error, which quotes the text.
func decodeByLibrary(text string, v reflect.Value, why string) error {
	unquoted := yaml.Node{Kind: yaml.ScalarNode, Value: text}
	if unquoted.ShortTag() == nullTag || unquoted.Decode(v.Addr().Interface()) != nil {
		return errors.New(why)
	}
	return nil
}
