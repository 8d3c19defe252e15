// Package settings reads a program's own settings from a section of the configuration file and from
// the environment, which takes precedence.
package settings

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/botnode/botnode/internal/input/userinput"
)

// prefix begins the environment variables of a program's own settings.
const prefix = "APP_"

// Read fills v, a pointer to a struct or nil, from the file's section app and from environ. A
// variable overrides the file's key.
func Read(v any, app []*ast.MappingValueNode, environ []string) error {
	if v == nil {
		if len(app) > 0 {
			return errors.New("app: the bot's code doesn't read any settings: " +
				"remove `app:` from the configuration file, or call Bot.Settings to read it")
		}
		return nil
	}
	set := given(userinput.Fields(reflect.TypeOf(v).Elem()), environ)
	app = slices.DeleteFunc(slices.Clone(app), func(field *ast.MappingValueNode) bool {
		return set[userinput.Key(field)] != nil
	})
	if err := userinput.Decode(userinput.Mapping(app), v); err != nil {
		return err
	}
	for _, field := range slices.Sorted(maps.Keys(set)) {
		if err := userinput.Decode(userinput.Mapping([]*ast.MappingValueNode{set[field]}), v); err != nil {
			_, why := userinput.Where(err)
			return fmt.Errorf("%s: %s", variable(field), why)
		}
	}
	return nil
}

// variable returns the name of a field's environment variable.
func variable(field string) string {
	return prefix + strings.ToUpper(strings.ReplaceAll(field, "-", "_"))
}

// given returns the values that the environment sets, by field name. Unknown variables are ignored:
// other software uses the prefix too, as in APP_ENV.
func given(fields map[string]reflect.Type, environ []string) map[string]*ast.MappingValueNode {
	vars := make(map[string]string)
	for _, pair := range environ {
		name, text, _ := strings.Cut(pair, "=")
		vars[name] = text
	}
	out := make(map[string]*ast.MappingValueNode)
	for field, t := range fields {
		text, ok := vars[variable(field)]
		if !ok {
			continue
		}
		if text != "" || userinput.IsText(t) { // an empty variable sets only a text field
			out[field] = userinput.Pair(field, userinput.Variable(text, t))
		}
	}
	return out
}
