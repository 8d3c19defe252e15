package cache

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// The bounds of a filter. They are needed because the state machine evaluates the filter for every object of its kind.
const (
	maxFilter = 512 // bytes of its text
	maxTerms  = 16
)

// ErrFilter is returned for a text that is no filter.
var ErrFilter = errors.New("cache: invalid filter")

// Filter says by an object's fields whether the object is kept. It is a text, such as
//
//	user.bot == false and guild_id in [81384788765712384, 41771983423143937]
//
// without code, loops or nesting, so that its evaluation is total and takes bounded time;
// docs/configuration.md has the grammar.
type Filter struct {
	text string
	any  [][]term // the alternatives between "or": all terms of one of them must hold
}

// term compares a field with values.
type term struct {
	path   []string
	op     string
	values []value
}

// value is a literal of a filter.
type value struct {
	text   string // value of a string literal
	number int64
	yes    bool
	kind   valueKind
}

type valueKind uint8

const (
	nullValue valueKind = iota
	boolValue
	numberValue
	stringValue
)

// String returns the filter's text.
func (f *Filter) String() string {
	if f == nil {
		return ""
	}
	return f.text
}

// ParseFilter parses a filter. It returns nil for an empty text.
func ParseFilter(text string) (*Filter, error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil //nolint:nilnil // no filter keeps everything
	}
	if len(text) > maxFilter {
		return nil, fmt.Errorf("%w: longer than %d bytes", ErrFilter, maxFilter)
	}
	words, err := filterWords(text)
	if err != nil {
		return nil, err
	}
	p := &filterParser{words: words}
	f := &Filter{text: text, any: [][]term{nil}}
	for n := 0; ; n++ {
		if n == maxTerms {
			return nil, fmt.Errorf("%w: more than %d comparisons", ErrFilter, maxTerms)
		}
		t, err := p.term()
		if err != nil {
			return nil, err
		}
		last := len(f.any) - 1
		f.any[last] = append(f.any[last], t)
		switch w := p.take(); w {
		case "":
			return f, nil
		case "and": // the next term joins the same alternative
		case "or":
			f.any = append(f.any, nil)
		default:
			return nil, fmt.Errorf("%w: unexpected %q, expected \"and\", \"or\" or the end of the filter", ErrFilter, w)
		}
	}
}

// filterWords cuts a filter into words: names, numbers, operators, brackets and
// strings, the last with their quotation marks.
func filterWords(text string) ([]string, error) {
	var words []string
	for i := 0; i < len(text); {
		var n int // the length of the word
		switch c := text[i]; {
		case c == ' ' || c == '\t' || c == '\n' || c == '\r':
			i++
			continue
		case strings.HasPrefix(text[i:], "==") || strings.HasPrefix(text[i:], "!=") ||
			strings.HasPrefix(text[i:], "<=") || strings.HasPrefix(text[i:], ">="):
			n = 2
		case strings.IndexByte("<>[],", c) >= 0:
			n = 1
		case c == '"':
			q, err := strconv.QuotedPrefix(text[i:])
			if err != nil {
				return nil, fmt.Errorf("%w: unterminated string", ErrFilter)
			}
			n = len(q)
		case wordByte(c):
			n = 1
			for i+n < len(text) && wordByte(text[i+n]) {
				n++
			}
		default:
			return nil, fmt.Errorf("%w: unexpected character %q", ErrFilter, c)
		}
		words = append(words, text[i:i+n])
		i += n
	}
	return words, nil
}

// wordByte reports whether a byte may be part of a name or a number.
func wordByte(c byte) bool {
	isDigit := c >= '0' && c <= '9'
	isLower := c >= 'a' && c <= 'z'
	isUpper := c >= 'A' && c <= 'Z'
	return isDigit || isLower || isUpper || c == '_' || c == '.' || c == '-'
}

// filterParser reads the words of a filter.
type filterParser struct{ words []string }

// take returns the next word, "" at the end.
func (p *filterParser) take() string {
	if len(p.words) == 0 {
		return ""
	}
	w := p.words[0]
	p.words = p.words[1:]
	return w
}

// term reads one comparison: a field, an operator, and a value or a list of values.
func (p *filterParser) term() (t term, err error) {
	name := p.take()
	t.path = strings.Split(name, ".")
	if name == "" || !wordByte(name[0]) || slices.Contains(t.path, "") ||
		slices.Contains([]string{"and", "or", "not", "in"}, name) {
		return t, fmt.Errorf("%w: unexpected %q, expected a field name", ErrFilter, name)
	}
	switch t.op = p.take(); t.op {
	case "==", "!=", "<", "<=", ">", ">=", "contains":
		v, err := p.value()
		t.values = []value{v}
		return t, err
	case "not":
		if next := p.take(); next != "in" {
			return t, fmt.Errorf("%w: unexpected %q, expected \"in\" after \"not\"", ErrFilter, next)
		}
		t.op = "not in"
	case "in": // the list follows
	default:
		return t, fmt.Errorf("%w: unknown operator %q: use ==, !=, <, <=, >, >=, in, not in or contains",
			ErrFilter, t.op)
	}
	t.values, err = p.list()
	return t, err
}

// list reads a list of values in brackets.
func (p *filterParser) list() (values []value, err error) {
	if w := p.take(); w != "[" {
		return nil, fmt.Errorf("%w: unexpected %q, expected a list in brackets", ErrFilter, w)
	}
	for {
		v, err := p.value()
		if err != nil {
			return nil, err
		}
		values = append(values, v)
		switch w := p.take(); w {
		case "]":
			return values, nil
		case ",": // another value follows
		default:
			return nil, fmt.Errorf("%w: unexpected %q, expected \",\" or \"]\"", ErrFilter, w)
		}
	}
}

// value reads one literal.
func (p *filterParser) value() (value, error) {
	w := p.take()
	switch {
	case w == "null":
		return value{}, nil
	case w == "true" || w == "false":
		return value{kind: boolValue, yes: w == "true"}, nil
	case len(w) > 1 && w[0] == '"':
		text, err := strconv.Unquote(w)
		if err != nil {
			return value{}, fmt.Errorf("%w: invalid string literal %s", ErrFilter, w)
		}
		return value{kind: stringValue, text: text}, nil
	}
	n, err := strconv.ParseInt(w, 10, 64)
	if err != nil {
		return value{}, fmt.Errorf("%w: invalid value %q: use true, false, null, an integer or a quoted string",
			ErrFilter, w)
	}
	return value{kind: numberValue, number: n}, nil
}

// match reports whether an object satisfies the filter. get returns the object's field at a path.
func (f *Filter) match(get func(path []string) []byte) bool {
	for _, all := range f.any {
		if !slices.ContainsFunc(all, func(t term) bool { return !t.holds(get(t.path)) }) {
			return true
		}
	}
	return false
}

// holds compares a field with the term's values; an absent field is nil.
func (t *term) holds(field []byte) bool {
	switch t.op {
	case "==", "in":
		return slices.ContainsFunc(t.values, func(v value) bool { return v.equals(field) })
	case "!=", "not in":
		return !slices.ContainsFunc(t.values, func(v value) bool { return v.equals(field) })
	case "contains":
		found := false
		_ = jsonscan.Elements(field, func(val []byte) bool { // what isn't a list contains nothing
			found = found || t.values[0].equals(val)
			return !found
		})
		return found
	}
	n, ok := parseInteger(field)
	if !ok || t.values[0].kind != numberValue {
		return false
	}
	switch than := t.values[0].number; t.op {
	case "<":
		return n < than
	case "<=":
		return n <= than
	case ">":
		return n > than
	}
	return n >= t.values[0].number
}

// equals compares a literal with a field. Discord leaves out fields that are false, so an absent field and null both
// equal false.
func (v value) equals(field []byte) bool {
	absent := field == nil || jsonscan.IsNull(field)
	switch v.kind {
	case nullValue:
		return absent
	case boolValue:
		if absent {
			return !v.yes
		}
		yes, ok := jsonscan.Bool(field)
		return ok && yes == v.yes
	case numberValue:
		n, ok := parseInteger(field)
		return ok && n == v.number
	}
	return len(field) > 1 && field[0] == '"' && jsonscan.String(field) == v.text
}

// parseInteger returns the integer in a field, which may be a snowflake in a string.
func parseInteger(field []byte) (int64, bool) {
	if n, ok := jsonscan.Int(field); ok {
		return n, true
	}
	id := jsonscan.ID(field)
	return int64(id), id != 0 && id <= math.MaxInt64
}

// admits reports whether the policy of a kind keeps an object.
func (c *writer) admits(t *table, k key, obj []byte) bool {
	f := t.policy.Filter
	return f == nil || f.match(func(path []string) []byte { return c.lookup(t.kind, k, obj, path) })
}

// lookup finds a field for a filter. guild_id and a member's user are stored outside the object,
// and are looked up there.
func (c *writer) lookup(kind Kind, k key, obj []byte, path []string) []byte {
	switch {
	case path[0] == "guild_id" && len(path) == 1 && kind != Users && kind != Messages:
		return strconv.AppendUint(nil, k.a, 10)
	case path[0] == "user" && kind == Members && len(path) > 1:
		if val := getPath(c.seen, path[1:]); val != nil {
			return val
		}
		r, _ := c.tables[Users].recs.get(key{k.b, 0})
		return getPath(r.json(), path[1:])
	}
	return getPath(obj, path)
}

// getPath follows a path into an object.
func getPath(obj []byte, path []string) []byte {
	for _, name := range path {
		obj = jsonscan.Get(obj, name)
	}
	return obj
}
