package routes

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// pattern matches custom ids.
type pattern[F any] struct {
	text string
	segs []string
	f    F
}

// variable returns the name of a segment in braces.
func variable(seg string) (name string, ok bool) {
	if len(seg) > 2 && seg[0] == '{' && seg[len(seg)-1] == '}' {
		return seg[1 : len(seg)-1], true
	}
	return "", false
}

// addPattern adds a pattern to a list that is sorted with the most specific first.
func addPattern[F any](list []pattern[F], text string, f F) []pattern[F] {
	p := pattern[F]{text: text, segs: strings.Split(text, "/"), f: f}
	if text == "" {
		panic(errors.New("botnode: custom ID pattern must not be empty"))
	}
	for _, other := range list {
		if p.compare(other) == 0 {
			panic(fmt.Errorf("botnode: patterns %q and %q match the same custom IDs", other.text, text))
		}
	}
	list = append(list, p)
	slices.SortFunc(list, pattern[F].compare)
	return list
}

// compare orders patterns: a variable segment sorts after a literal one. Patterns that match the
// same ids are equal.
func (p pattern[F]) compare(o pattern[F]) int {
	for i := range min(len(p.segs), len(o.segs)) {
		_, pIsVariable := variable(p.segs[i])
		_, oIsVariable := variable(o.segs[i])
		switch {
		case pIsVariable && oIsVariable:
			continue // the names of variables don't matter
		case pIsVariable:
			return 1
		case oIsVariable:
			return -1
		}
		if n := strings.Compare(p.segs[i], o.segs[i]); n != 0 {
			return n
		}
	}
	return len(p.segs) - len(o.segs)
}

func (p pattern[F]) match(id string) (vars map[string]string, ok bool) {
	segs := strings.Split(id, "/")
	if len(segs) != len(p.segs) {
		return nil, false
	}
	for i, want := range p.segs {
		name, isVar := variable(want)
		switch {
		case isVar && segs[i] != "":
			if vars == nil {
				vars = make(map[string]string)
			}
			vars[name] = segs[i]
		case isVar || segs[i] != want:
			return nil, false
		}
	}
	return vars, true
}

// Patterns lists the patterns of components and of modals.
func (t *Table[F]) Patterns() (all []string) {
	for _, p := range slices.Concat(t.components, t.modals) {
		all = append(all, p.text)
	}
	return all
}

// LiteralBraces lists the patterns that have braces which don't form a variable, such as "vote:{x}".
func (t *Table[F]) LiteralBraces() []string {
	return slices.DeleteFunc(t.Patterns(), func(text string) bool {
		return !slices.ContainsFunc(strings.Split(text, "/"), func(seg string) bool {
			if name, ok := variable(seg); ok {
				seg = name
			}
			return strings.ContainsAny(seg, "{}")
		})
	})
}
