// Package deepcopy copies decoded values, so that a change of the copy can't show in the original. It refuses what
// it would have to share: references in unexported fields, functions and channels. Values must have no cycles.
package deepcopy

import (
	"reflect"
	"sync"
	"time"
)

// Of returns a copy of v that shares only what can't be changed: strings and time zones. ok is false if there is no
// such copy.
func Of[T any](v T) (_ T, ok bool) {
	ok = detach(reflect.ValueOf(&v).Elem())
	return v, ok
}

// detach replaces everything that v refers to by copies. It reports false if something can't be copied.
func detach(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Struct:
		return detachFields(v)
	case reflect.Array:
		return detachElements(v)
	case reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map:
		if v.IsNil() {
			return true
		}
		return v.CanSet() && replace(v)
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return v.IsNil()
	default:
		return true
	}
}

func detachFields(v reflect.Value) bool {
	for _, i := range referring(v.Type()) {
		if !detach(v.Field(i)) {
			return false
		}
	}
	return true
}

func detachElements(v reflect.Value) bool {
	if !refers(v.Type().Elem()) {
		return true
	}
	for i := range v.Len() {
		if !detach(v.Index(i)) {
			return false
		}
	}
	return true
}

// replace is detach for a reference that isn't nil.
func replace(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer:
		own, ok := clone(v.Elem())
		v.Set(own)
		return ok
	case reflect.Interface:
		own, ok := clone(v.Elem())
		v.Set(own.Elem())
		return ok
	case reflect.Slice:
		return replaceSlice(v)
	default:
		return replaceMap(v)
	}
}

// clone returns a pointer to a deep copy.
func clone(v reflect.Value) (own reflect.Value, ok bool) {
	own = reflect.New(v.Type())
	own.Elem().Set(v)
	return own, detach(own.Elem())
}

func replaceSlice(v reflect.Value) bool {
	if v.Cap() == 0 {
		return true // nothing can be written to it
	}
	own := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
	reflect.Copy(own, v)
	v.Set(own)
	return detachElements(v)
}

func replaceMap(v reflect.Value) bool {
	if refers(v.Type().Key()) {
		return false
	}
	own := reflect.MakeMapWithSize(v.Type(), v.Len())
	for key, val := range v.Seq2() {
		val, ok := clone(val)
		if !ok {
			return false
		}
		own.SetMapIndex(key, val.Elem())
	}
	v.Set(own)
	return true
}

// refers reports whether values of a type may refer to memory that can be changed.
func refers(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Struct:
		return len(referring(t)) > 0
	case reflect.Array:
		return refers(t.Elem())
	case reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map, reflect.Func, reflect.Chan,
		reflect.UnsafePointer:
		return true
	default:
		return false
	}
}

// referringFields keeps the results of referring, by type.
var referringFields sync.Map

// referring lists the fields of a struct whose types refer to something.
func referring(t reflect.Type) []int {
	if known, ok := referringFields.Load(t); ok {
		return known.([]int)
	}
	var fields []int
	for i := range t.NumField() {
		if t != reflect.TypeFor[time.Time]() && refers(t.Field(i).Type) {
			fields = append(fields, i)
		}
	}
	referringFields.Store(t, fields)
	return fields
}
