package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/operator/errs"
)

// body decodes a JSON object into the struct that v points to; an empty body leaves it unchanged. Unknown
// fields are rejected: a misspelled field would silently get its default, which may be more permissive.
func (q *request) body(v any) error {
	b, err := io.ReadAll(textfile.Reader(q.Body))
	if err != nil {
		return fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
	}
	if len(b) == 0 {
		return nil
	}
	var given map[string]json.RawMessage
	if err := json.Unmarshal(b, &given); err != nil {
		return fmt.Errorf("%w: the body must be a JSON object: %w", errs.ErrBadRequest, err)
	}
	known := fieldsOf(v)
	for name := range given {
		if !slices.ContainsFunc(known, func(k string) bool { return strings.EqualFold(k, name) }) {
			return unknownField(name, known)
		}
	}
	in := json.NewDecoder(bytes.NewReader(b))
	in.DisallowUnknownFields() // also rejects the unknown fields of nested objects
	if err := in.Decode(v); err != nil {
		return fmt.Errorf("%w: invalid JSON body: %w", errs.ErrBadRequest, err)
	}
	return nil
}

// onlyParameters rejects a query that has a parameter other than names, bot and consistency. A write that ignored an
// unknown parameter, such as ?ttl= or ?if_version=, would not do what the client asked for.
func (q *request) onlyParameters(names ...string) error {
	names = append(names, "bot", "consistency")
	for name := range q.URL.Query() {
		if !slices.Contains(names, name) {
			return errs.WithHint(fmt.Errorf("%w: unknown query parameter %q", errs.ErrBadRequest, name),
				"valid parameters: "+strings.Join(names, ", "))
		}
	}
	return nil
}

// fieldsOf returns the JSON names of a struct's fields.
func fieldsOf(v any) []string {
	var names []string
	for f := range reflect.TypeOf(v).Elem().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		names = append(names, name)
	}
	return names
}

// unknownField returns an error that suggests the known field with the longest common prefix.
func unknownField(name string, known []string) error {
	best := ""
	most := 0 // the length of the prefix that best shares with name
	for _, k := range known {
		n := 0
		for n < min(len(k), len(name)) && k[n]|0x20 == name[n]|0x20 { // |0x20 ignores the case of letters
			n++
		}
		if n > most {
			best = k
			most = n
		}
	}
	problem := fmt.Errorf("%w: unknown field %q", errs.ErrBadRequest, name)
	if best != "" {
		problem = fmt.Errorf("%w: did you mean %q?", problem, best)
	}
	return errs.WithHint(problem, "valid fields: "+strings.Join(known, ", "))
}
