package input

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/suggest"
	"github.com/botnode/botnode/internal/input/userinput"
)

// cacheKeys are the keys in the policy for one kind of cached object. max is short for max_count.
var cacheKeys = []string{"mode", "max", "max_count", "max_bytes", "filter"}

// decodeCaches reads the caches section, which has a policy for each kind of cached object. A policy is on, off, or a
// mapping such as {max: 100000, filter: "..."}.
func decodeCaches(c *fsm.Config, n *yaml.Node) error {
	b, err := asJSON(n)
	if err != nil {
		return err
	}
	var kinds map[string]json.RawMessage
	if err := json.Unmarshal(b, &kinds); err != nil {
		return errors.New("expected a map of cache kinds to policies, such as members: {max: 100000}")
	}
	c.Caches = make(map[string]fsm.CachePolicy, len(kinds))
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		if _, err := cache.ParseKind(name); err != nil {
			return unknownWord("kind", name, kindNames())
		}
		if c.Caches[name], err = decodePolicy(kinds[name]); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	_, err = c.Policies()
	return err
}

// SetCache changes the policy of one kind, and leaves the others as they are.
func SetCache(c *fsm.Config, kind, value string) error {
	if _, err := cache.ParseKind(kind); err != nil {
		return unknownWord("kind", kind, kindNames())
	}
	n, err := userinput.Parse([]byte(withBlanksAfterKeys(value)))
	if err != nil || n == nil {
		return fmt.Errorf("invalid policy %q: use on, off, or a limit as in {max: 10000}", value)
	}
	raw, err := asJSON(n)
	if err != nil {
		return err
	}
	p, err := decodePolicy(raw)
	if err != nil {
		return err
	}
	c.Caches = WithCaches(c.Caches, map[string]fsm.CachePolicy{kind: p})
	_, err = c.Policies()
	return err
}

// keyOrQuoted matches a key of a mapping in braces, or a quoted text, which is to stay as it is.
var keyOrQuoted = regexp.MustCompile(`"(?:\\.|[^"\\])*"|'[^']*'|[{,] *\w+:`)

// withBlanksAfterKeys lets people type {max:10000}, which a shell takes as one word, and YAML as one key.
func withBlanksAfterKeys(policy string) string {
	return keyOrQuoted.ReplaceAllStringFunc(policy, func(match string) string {
		if strings.HasSuffix(match, ":") {
			return match + " "
		}
		return match
	})
}

func asJSON(n *yaml.Node) ([]byte, error) {
	var value any
	if err := userinput.Decode(n, &value); err != nil {
		return nil, err
	}
	return json.Marshal(value)
}

// WithCaches merges two maps of policies. Where both have a policy for a kind, over wins.
func WithCaches(base, over map[string]fsm.CachePolicy) map[string]fsm.CachePolicy {
	if len(base) == 0 {
		return over
	}
	all := maps.Clone(base)
	maps.Copy(all, over)
	return all
}

func kindNames() (names []string) {
	for _, k := range cache.Kinds() {
		names = append(names, k.String())
	}
	return names
}

// unknownWord returns the error for an unknown word, with a suggestion or the list of known words.
func unknownWord(what, word string, known []string) error {
	if near := suggest.Closest(word, known); near != "" {
		return fmt.Errorf("unknown %s %q: did you mean %q?", what, word, near)
	}
	return fmt.Errorf("unknown %s %q: must be one of %s", what, word, strings.Join(known, ", "))
}

// decodePolicy reads one kind's policy.
func decodePolicy(raw json.RawMessage) (p fsm.CachePolicy, err error) {
	switch word := strings.Trim(string(raw), `"`); word {
	case "on", "true":
		return fsm.CachePolicy{Mode: "on"}, nil
	case "off", "false":
		return fsm.CachePolicy{Mode: "off"}, nil
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(raw, &fields) != nil {
		return p, errors.New("expected on, off, or a map such as {max: 10000}")
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		val := fields[name]
		switch name {
		case "mode":
			p.Mode = map[string]string{"true": "on", "false": "off"}[string(val)]
			if p.Mode == "" && json.Unmarshal(val, &p.Mode) != nil {
				err = errors.New(`expected "on", "off" or "bounded"`)
			}
		case "max", "max_count":
			if p.MaxCount != 0 {
				err = errors.New("max is short for max_count: set only one of them")
			} else if json.Unmarshal(bytes.Trim(val, `"`), &p.MaxCount) != nil {
				err = errors.New("expected a number of objects")
			}
		case "max_bytes":
			p.MaxBytes, err = parseBytes(val)
		case "filter":
			if json.Unmarshal(val, &p.Filter) != nil {
				err = errors.New(`expected a string, such as "user.bot == false"`)
			}
		default:
			return p, unknownWord("key", name, cacheKeys)
		}
		if err != nil {
			return p, fmt.Errorf("%s: %w", name, err)
		}
	}
	if p.Mode == "" {
		p.Mode = "on"
		if p.MaxCount > 0 || p.MaxBytes > 0 {
			p.Mode = "bounded"
		}
	}
	return p, nil
}

// parseBytes reads a number of bytes, or one with a unit: 64MiB.
func parseBytes(raw json.RawMessage) (n int64, err error) {
	if json.Unmarshal(raw, &n) == nil {
		return n, nil
	}
	var text string
	_ = json.Unmarshal(raw, &text) // a non-string fails below
	return userinput.Size(text, 1)
}

// PolicyLine formats a policy so that decodePolicy can read it back. A policy with limits is written as JSON, which is
// also valid YAML.
func PolicyLine(p fsm.CachePolicy) string {
	if p == (fsm.CachePolicy{Mode: p.Mode}) && p.Mode != "bounded" {
		return YamlText(p.Mode)
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(p) // plain fields
	return strings.TrimSpace(b.String())
}
