package pm2

import (
	"encoding/json"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/internal/input/userinput"
)

// yamlToJSON converts an ecosystem file. A number becomes the text that is written, since a variable such as 0123 or a
// guild's id has to keep its digits.
func yamlToJSON(text []byte) ([]byte, error) {
	root, err := userinput.Parse(text)
	if err != nil {
		return nil, yamlError(err)
	}
	c := yamlConverter{bytesLeft: maxOutput}
	value, err := c.value(root)
	if err != nil {
		return nil, err
	}
	return json.Marshal(value)
}

func yamlError(err error) error {
	line, why := userinput.Where(err)
	if strings.Contains(why, "unknown anchor") { // the name may be a password that begins with an asterisk
		why = "a value begins with *, and names no anchor; put it in quotes"
	}
	if line == 0 {
		return fmt.Errorf("it isn't valid YAML: %s", why)
	}
	return fmt.Errorf("it isn't valid YAML in line %d: %s", line, why)
}

// yamlConverter bounds the bytes to which aliases expand. The parser bounds only the number of values.
type yamlConverter struct{ bytesLeft int }

func (c *yamlConverter) value(n *yaml.Node) (value any, err error) {
	if n == nil {
		return value, nil
	}
	const bytesOfAValue = 16
	if c.bytesLeft -= bytesOfAValue + len(userinput.Text(n)); c.bytesLeft < 0 {
		return nil, fmt.Errorf("its values exceed %d MiB in line %d", maxOutput>>20, n.Line)
	}
	switch {
	case n.Kind == yaml.MappingNode:
		return c.mapping(n)
	case n.Kind == yaml.SequenceNode:
		list := make([]any, len(n.Content))
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = c.value(n.Content[i])
		}
		return list, err
	case userinput.HasTag(n):
		var text string
		if err := userinput.Decode(n, &text); err != nil {
			return nil, yamlError(err)
		}
		c.bytesLeft -= len(text)
		return text, nil
	case n.Tag == "!!bool" || userinput.IsNull(n):
		err = userinput.Decode(n, &value)
		return value, err
	}
	return n.Value, nil
}

func (c *yamlConverter) mapping(n *yaml.Node) (map[string]any, error) {
	pairs := map[string]any{}
	for key, node := range userinput.Pairs(n) {
		c.bytesLeft -= len(userinput.Text(key))
		value, err := c.value(node)
		if err != nil {
			return nil, err
		}
		pairs[userinput.Text(key)] = value
	}
	return pairs, nil
}
