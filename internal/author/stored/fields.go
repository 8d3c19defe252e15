package stored

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"reflect"
	"strings"
)

// fields asks the decoder about the fields of a struct, since its rules for names and embedding change between versions
// of Go. The struct must not have an encoding of its own.
type fields struct {
	scratch reflect.Value // a pointer to the struct; the addresses of its fields tell them apart
}

func newFields(t reflect.Type) fields { return fields{reflect.New(t)} }

// targetOf returns a pointer to where the decoder would put the value of a name. The pointer is nil if the name is
// unknown, or if the struct keeps the value without decoding it.
func (f fields) targetOf(name string) (target any, isKnown bool) {
	note := jsonv2.UnmarshalFromFunc(func(d *jsontext.Decoder, into any) error {
		if d.StackDepth() == 0 {
			return errors.ErrUnsupported // the decoder goes on into the struct
		}
		target = into
		return d.SkipValue()
	})
	object, _ := json.Marshal(map[string]any{name: nil}) // any name can be encoded
	err := jsonv2.Unmarshal(object, f.scratch.Interface(), json.DefaultOptionsV1(),
		jsonv2.RejectUnknownMembers(true), jsonv2.WithUnmarshalers(note))
	return target, err == nil
}

// nameOf returns the name that the program has given to a target, or "" for one such as an element of an embedded map.
func (f fields) nameOf(target any) string {
	for name, each := range f.all {
		if each == target {
			return name
		}
	}
	return ""
}

// all yields the names in the struct's declaration that the decoder accepts, with their targets. A target may come
// again under a name that differs in case.
func (f fields) all(yield func(name string, target any) bool) {
	queue := []reflect.Type{f.scratch.Type().Elem()}
	isQueued := map[reflect.Type]bool{queue[0]: true}
	for i := 0; i < len(queue); i++ {
		for field := range queue[i].Fields() {
			tagged, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			for _, name := range []string{tagged, field.Name} {
				if target, _ := f.targetOf(name); target != nil && !yield(name, target) {
					return
				}
			}
			inner := field.Type
			if inner.Kind() == reflect.Pointer {
				inner = inner.Elem()
			}
			// Only these may be embedded. If one isn't, the decoder rejects the names of its fields.
			mayBeEmbedded := field.Anonymous || tagged == "" && field.Tag.Get("json") != ""
			if mayBeEmbedded && inner.Kind() == reflect.Struct && !isQueued[inner] {
				isQueued[inner] = true
				queue = append(queue, inner)
			}
		}
	}
}
