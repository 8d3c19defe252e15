package commands

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord/rest"
)

// refusal is an error response from Discord, with a one-line message.
type refusal struct {
	error
	status int
}

// explain turns Discord's error response into one line that names the invalid fields, if any. Other
// errors are returned with the tokens in their URLs redacted.
func explain(err error) error {
	var no *disgorest.Error
	if !errors.As(err, &no) || no.Response == nil {
		return rest.Redact(err)
	}
	status := no.Response.StatusCode
	if rest.RefusedAtEdge(status, no.Response.Header) {
		return fmt.Errorf("this machine's address is refused: %s", no.Response.Status)
	}
	if no.Message == "" {
		return refusal{fmt.Errorf("unexpected response from Discord: %s", no.Response.Status), status}
	}
	var errs, sent any
	if json.Unmarshal(no.Errors, &errs) != nil || json.Unmarshal(no.RqBody, &sent) != nil {
		return refusal{fmt.Errorf("%s (%d)", no.Message, no.Code), status}
	}
	fields := strings.Join(fieldErrors(errs, sent, nil), "; ")
	return refusal{fmt.Errorf("%s (%d): %s", no.Message, no.Code, fields), status}
}

// isRefusal reports whether Discord would reject the same request again.
func isRefusal(err error) bool {
	var no refusal
	return errors.As(err, &no) && no.status/100 == 4 && no.status != http.StatusTooManyRequests
}

// inaccessible reports whether the bot has no access to the request's target (403 or 404).
func inaccessible(err error) bool {
	var no *disgorest.Error
	if !errors.As(err, &no) || no.Response == nil || rest.RefusedAtEdge(no.Response.StatusCode, no.Response.Header) {
		return false
	}
	return no.Response.StatusCode == http.StatusForbidden || no.Response.StatusCode == http.StatusNotFound
}

// fieldErrors lists the errors of a form's fields (reference.mdx, "Error Messages"). List elements
// are identified by their name in the request body.
func fieldErrors(errs, sent any, path []string) (out []string) {
	fields, _ := errs.(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if list, ok := fields[key].([]any); ok && key == "_errors" {
			for _, e := range list {
				problem, _ := e.(map[string]any)
				out = append(out, fmt.Sprintf("%s: %v", strings.Join(path, "."), problem["message"]))
			}
			continue
		}
		value, name := below(sent, key)
		out = append(out, fieldErrors(fields[key], value, append(slices.Clone(path), name))...)
	}
	return out
}

// below returns the value of a field or list element, and its name for messages.
func below(sent any, key string) (value any, name string) {
	switch in := sent.(type) {
	case map[string]any:
		return in[key], key
	case []any:
		if i, err := strconv.Atoi(key); err == nil && i >= 0 && i < len(in) {
			object, _ := in[i].(map[string]any)
			if name, ok := object["name"].(string); ok && name != "" {
				return in[i], name
			}
			return in[i], key
		}
	}
	return nil, key
}
