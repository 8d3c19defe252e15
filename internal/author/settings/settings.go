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

	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/internal/input/userinput"
)

// prefix begins the environment variables of a program's own settings.
const prefix = "APP_"

// Read fills v, a pointer to a struct or nil, from the file's section app and from environ. A
// variable overrides the file's key.
func Read(v any, app *yaml.Node, environ []string) error {
	if v == nil {
		if len(app.Content) > 0 {
			return errors.New("app: the bot's code doesn't read any settings: " +
				"remove `app:` from the configuration file, or call Bot.Settings to read it")
		}
		return nil
	}
	set := given(userinput.Fields(reflect.TypeOf(v).Elem()), environ)
	if err := userinput.Decode(userinput.Without(app, set), v); err != nil {
		return err
	}
	for field, value := range userinput.Pairs(set) {
		if err := userinput.Decode(userinput.Mapping(field, value), v); err != nil {
			_, why := userinput.Where(err)
			return fmt.Errorf("%s: %s", variable(field.Value), why)
		}
	}
	return nil
}

// variable returns the name of a field's environment variable.
func variable(field string) string {
	return prefix + strings.ToUpper(strings.ReplaceAll(field, "-", "_"))
}

// given returns a mapping of the values that the environment sets, by field name. Unknown variables are
// ignored: other software uses the prefix too, as in APP_ENV.
func given(fields map[string]reflect.StructField, environ []string) *yaml.Node {
	vars := make(map[string]string)
	for _, pair := range environ {
		name, text, _ := strings.Cut(pair, "=")
		vars[name] = text
	}
	out := userinput.Mapping()
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		t := fields[field].Type
		text, ok := vars[variable(field)]
		if !ok {
			continue
		}
		if text != "" || userinput.IsText(t) { // an empty variable sets only a text field
			out.Content = append(out.Content, userinput.String(field), userinput.Variable(text, t))
		}
	}
	return out
}
