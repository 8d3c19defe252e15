package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unsafe"

	"github.com/botnode/botnode/cache"
)

// comparer compares two values field by field, unexported ones included. It takes a tree for the list of its items, and
// nil for an empty list or map. Fields are named as in "fsm.Shard.Epoch".
type comparer struct {
	skipped []skippedField
	path    []string // the fields that lead to the values being compared
	// wasSet has every field that was met, and says whether the field ever had anything but its zero value.
	wasSet map[string]bool
	names  map[reflect.Type][]string // the names of a struct's fields, which are slow to make
}

// skippedField is a field that isn't compared. If below names another field, that holds only inside of it.
type skippedField struct{ name, below, why string }

func newComparer(skipped []skippedField) *comparer {
	return &comparer{skipped: skipped, wasSet: map[string]bool{}, names: map[reflect.Type][]string{}}
}

// compare reports whether a has anything but zero values. The error has the path to the first difference.
func (c *comparer) compare(a, b reflect.Value) (isSet bool, err error) {
	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		if a.IsNil() != b.IsNil() {
			return false, errors.New(": only one is nil")
		}
		if a.IsNil() {
			return false, nil
		}
		return c.compare(a.Elem(), b.Elem())
	case reflect.Struct:
		return c.compareStructs(addressable(a), addressable(b))
	case reflect.Map:
		return c.compareMaps(a, b)
	case reflect.Slice, reflect.Array:
		return c.compareLists(a, b)
	}
	if !a.Equal(b) {
		return false, fmt.Errorf(": %#v became %#v", a, b)
	}
	return !a.IsZero(), nil
}

func (c *comparer) compareStructs(a, b reflect.Value) (isSet bool, err error) {
	if items, isTree := c.treeItems(a); isTree {
		others, _ := c.treeItems(b)
		return c.compareLists(reflect.ValueOf(items), reflect.ValueOf(others))
	}
	if a.Type() == reflect.TypeFor[cache.Cache]() {
		if _, err := c.compareLists(cachedObjects(a), cachedObjects(b)); err != nil {
			return false, fmt.Errorf(".All()%w", err)
		}
	}
	for i, name := range c.fieldNames(a.Type()) {
		if c.skips(name) {
			continue
		}
		c.path = append(c.path, name)
		isFieldSet, err := c.compare(exposed(a.Field(i)), exposed(b.Field(i)))
		c.path = c.path[:len(c.path)-1]
		if err != nil {
			return false, fmt.Errorf(".%s%w", a.Type().Field(i).Name, err)
		}
		c.wasSet[name] = c.wasSet[name] || isFieldSet
		isSet = isSet || isFieldSet
	}
	return isSet, nil
}

func (c *comparer) skips(name string) bool {
	return slices.ContainsFunc(c.skipped, func(f skippedField) bool {
		return f.name == name && (f.below == "" || slices.Contains(c.path, f.below))
	})
}

// cachedObjects returns the list of a cache's objects as JSON.
func cachedObjects(v reflect.Value) reflect.Value {
	var objects []string
	for _, kind := range cache.Kinds() {
		for _, object := range v.Addr().Interface().(*cache.Cache).All(kind, cache.Ref{}) {
			objects = append(objects, string(object))
		}
	}
	return reflect.ValueOf(objects)
}

func (c *comparer) compareMaps(a, b reflect.Value) (isSet bool, err error) {
	if a.Len() != b.Len() {
		return false, fmt.Errorf(": %v became %v", a, b)
	}
	for key, value := range a.Seq2() {
		other := b.MapIndex(key)
		if !other.IsValid() {
			return false, fmt.Errorf("[%v] is missing", key)
		}
		_, _ = c.compare(key, key) // notes the key's fields
		if _, err := c.compare(value, other); err != nil {
			return false, fmt.Errorf("[%v]%w", key, err)
		}
	}
	return a.Len() > 0, nil
}

func (c *comparer) compareLists(a, b reflect.Value) (isSet bool, err error) {
	if a.Len() != b.Len() {
		return false, fmt.Errorf(": %d items became %d", a.Len(), b.Len())
	}
	isSet = a.Kind() == reflect.Slice && a.Len() > 0
	if a.Type() == reflect.TypeFor[[]byte]() && bytes.Equal(a.Bytes(), b.Bytes()) {
		return isSet, nil
	}
	for i := range a.Len() {
		isItemSet, err := c.compare(a.Index(i), b.Index(i))
		if err != nil {
			return false, fmt.Errorf("[%d]%w", i, err)
		}
		isSet = isSet || isItemSet
	}
	return isSet, nil
}

func (c *comparer) fieldNames(t reflect.Type) []string {
	if c.names[t] == nil {
		for field := range t.Fields() {
			generic, _, _ := strings.Cut(t.String(), "[")
			c.names[t] = append(c.names[t], generic+"."+field.Name)
		}
	}
	return c.names[t]
}

// treeItems returns the keys and values of a B-tree or of a cache's tree of pages, in order. How a tree has split its
// items into nodes depends on the order of the writes, and doesn't matter.
func (c *comparer) treeItems(v reflect.Value) (items []any, isTree bool) {
	isOfPages := v.Type().PkgPath() == "github.com/botnode/botnode/cache/internal/pages"
	if !isOfPages && v.Type().PkgPath() != "github.com/tidwall/btree" {
		return nil, false
	}
	sized, isTree := reflect.TypeAssert[interface{ Len() int }](v.Addr())
	if !isTree || sized.Len() == 0 {
		return nil, isTree
	}
	scan := v.Addr().MethodByName("Scan")
	var args []reflect.Value
	if isOfPages {
		scan = v.Addr().MethodByName("Ascend")
		args = append(args, reflect.Zero(scan.Type().In(0)))
	}
	yield := reflect.MakeFunc(scan.Type().In(len(args)), func(item []reflect.Value) []reflect.Value {
		if slices.Contains(c.path, "cache.table.recs") {
			// The value is a write's number and an object. Whether that is packed depends on what the process has seen
			// before, so cachedObjects stands in for it.
			written, _ := binary.Uvarint([]byte(item[1].String()))
			item[1] = reflect.ValueOf(written)
		}
		for _, part := range item {
			items = append(items, part.Interface())
		}
		return []reflect.Value{reflect.ValueOf(true)}
	})
	scan.Call(append(args, yield))
	return items, true
}

// addressable returns v, or a copy if v is a value of a map or of an interface.
func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied
}

// exposed lifts the limits that package reflect puts on an unexported field.
func exposed(field reflect.Value) reflect.Value {
	return reflect.NewAt(field.Type(), unsafe.Pointer(field.UnsafeAddr())).Elem()
}
