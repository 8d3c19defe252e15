package rest

import (
	"strings"

	"github.com/tidwall/gjson"
)

// maxFieldPath bounds the bytes of the path of a field.
const maxFieldPath = 100

// invalidField returns the path of the first field that Discord complains of in an error's body, such as
// "embeds.0.title", or "" if it names none. Discord nests one object for each part of the path below "errors".
func invalidField(body []byte) string {
	var path strings.Builder
	for at := gjson.GetBytes(body, "errors"); at.IsObject() && path.Len() < maxFieldPath; {
		var name, inner gjson.Result
		at.ForEach(func(key, value gjson.Result) bool {
			name = key
			inner = value
			return !value.IsObject() // go on to the first value that is an object, past lists such as "_errors"
		})
		if inner.IsObject() {
			path.WriteString("." + name.Str)
		}
		at = inner
	}
	return strings.TrimPrefix(path.String()[:min(path.Len(), maxFieldPath)], ".")
}
