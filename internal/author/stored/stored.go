// Package stored decodes JSON that another version of the program may have written.
package stored

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Decode is json.Unmarshal, but refuses what looks like a renamed field: an object has a value for which its struct
// has no field, and lacks a field that the struct has. Fields that were only added, or only removed, are accepted.
// Its errors name fields and types, never values.
func Decode[T any](raw []byte) (v T, err error) {
	strict := json.NewDecoder(bytes.NewReader(raw))
	strict.DisallowUnknownFields()
	if strict.Decode(&v) == nil {
		return v, nil
	}
	v = *new(T)
	err = json.Unmarshal(raw, &v)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if path := pathOfWrongField[T](raw); path != "" {
			return v, fmt.Errorf("can't decode the value as %T: field %s is not of type %v", v, path, wrong.Type)
		}
	}
	var plain any
	if err != nil || json.Unmarshal(raw, &plain) != nil {
		return v, fmt.Errorf("can't decode the value as %T", v)
	}
	if lost, unset := renamed(plain, reflect.TypeFor[T]()); lost != "" {
		return v, fmt.Errorf("can't decode the value as %T: "+
			"it has unknown field %q and lacks %q (was the field renamed?)",
			v, lost, unset)
	}
	return v, nil
}

// pathOfWrongField returns the names of the struct fields that lead to the first value which can't be decoded, with
// dots between them. It leaves out the keys of maps, which encoding/json's error has, since those are users' data.
func pathOfWrongField[T any](raw []byte) string {
	err := jsonv2.Unmarshal(raw, new(T), json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))
	wrong, ok := errors.AsType[*jsonv2.SemanticError](err)
	if !ok {
		return ""
	}
	var names []string
	t := reflect.TypeFor[T]()
	for token := range wrong.JSONPointer.Tokens() {
		for t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if hasOwnEncoding(t) {
			break
		}
		switch t.Kind() {
		case reflect.Map, reflect.Slice, reflect.Array:
			t = t.Elem()
		case reflect.Struct:
			fields := newFields(t)
			target, _ := fields.targetOf(token)
			if name := fields.nameOf(target); name != "" {
				names = append(names, name)
			}
			t = reflect.TypeOf(cmp.Or[any](target, new(any)))
		}
	}
	return strings.Join(names, ".")
}

// renamed searches a decoded JSON value for an object that seems to have a renamed field. lost is a field of that
// object which its struct type doesn't have. unset is a field of the struct which the object lacks. Both are "" if
// there is no such object.
func renamed(value any, t reflect.Type) (lost, unset string) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if hasOwnEncoding(t) {
		return "", ""
	}
	var parts []any
	switch value := value.(type) {
	case map[string]any:
		if t.Kind() == reflect.Struct {
			return renamedField(value, t)
		}
		parts = slices.Collect(maps.Values(value))
	case []any:
		parts = value
	}
	if k := t.Kind(); k != reflect.Map && k != reflect.Slice && k != reflect.Array {
		return "", ""
	}
	for _, part := range parts {
		lost, unset = renamed(part, t.Elem())
		if lost != "" {
			break
		}
	}
	return lost, unset
}

var jsonMethods = []reflect.Type{
	reflect.TypeFor[jsonv2.Marshaler](), reflect.TypeFor[jsonv2.MarshalerTo](),
	reflect.TypeFor[jsonv2.Unmarshaler](), reflect.TypeFor[jsonv2.UnmarshalerFrom](),
}

// hasOwnEncoding reports whether a type has methods for JSON, so that its fields don't describe its encoding.
func hasOwnEncoding(t reflect.Type) bool {
	return slices.ContainsFunc(jsonMethods, reflect.PointerTo(t).Implements)
}

// renamedField is renamed for a struct.
func renamedField(object map[string]any, t reflect.Type) (lost, unset string) {
	fields := newFields(t)
	isSet := map[any]bool{}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		target, isKnown := fields.targetOf(name)
		if !isKnown && object[name] != nil && !reflect.ValueOf(object[name]).IsZero() {
			lost = name
		}
		if target == nil {
			continue
		}
		isSet[target] = true
		if lost, unset := renamed(object[name], reflect.TypeOf(target)); lost != "" {
			return lost, unset
		}
	}
	if lost == "" {
		return "", ""
	}
	for name, target := range fields.all {
		if !isSet[target] {
			return lost, name
		}
	}
	return "", ""
}

// CheckType returns an error for a struct without exported fields, which JSON would store as "{}". It does the same for
// a pointer, slice or map of such a struct.
func CheckType(t reflect.Type) error {
	for t.Name() == "" && slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map}, t.Kind()) {
		t = t.Elem()
	}
	p := reflect.PointerTo(t)
	if t.Kind() != reflect.Struct || t.NumField() == 0 || slices.ContainsFunc(marshalers, p.Implements) {
		return nil
	}
	if slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported) {
		return nil
	}
	return fmt.Errorf("%v has no exported fields, so nothing would be stored: capitalize the field names", t)
}

var marshalers = []reflect.Type{
	reflect.TypeFor[jsonv2.Marshaler](), reflect.TypeFor[jsonv2.MarshalerTo](),
	reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextAppender](),
}
