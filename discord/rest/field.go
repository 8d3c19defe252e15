package rest

import (
	"strings"

	"github.com/tidwall/gjson"
)

// maxFieldPath bounds the bytes of the path of a field.
const maxFieldPath = 100

// invalidField returns the first field that an error's body complains of, such as "embeds.0.title", or "".
func invalidField(body []byte) string {
	var path strings.Builder
	for at := gjson.GetBytes(body, "errors"); at.IsObject() && path.Len() < maxFieldPath; {
		var name, inner gjson.Result
		at.ForEach(func(key, value gjson.Result) bool {
			name = key
			inner = value
			return !value.IsObject() // such as the list "_errors"
		})
		if inner.IsObject() {
			path.WriteString("." + name.Str)
		}
		at = inner
	}
	return strings.TrimPrefix(path.String()[:min(path.Len(), maxFieldPath)], ".")
}
