package messages

import (
	"encoding/json"
	"slices"

	dgo "github.com/disgoorg/disgo/discord"
)

// Shows reports whether an edit, given as JSON, is certain to leave a message as it is.
func Shows(m *dgo.Message, edit []byte) bool {
	encoded, err := json.Marshal(m)
	if err != nil {
		return false
	}
	shown := map[string]any{"content": "", "embeds": []any{}, "components": []any{}} // disgo leaves out empty fields
	var wanted map[string]any
	if json.Unmarshal(encoded, &shown) != nil || json.Unmarshal(edit, &wanted) != nil {
		return false
	}
	delete(wanted, "allowed_mentions") // it is no part of the message
	for name, value := range wanted {
		if !matches(shown[name], value) {
			return false
		}
	}
	return true
}

// matches reports whether a JSON value that Discord shows is the wanted one, apart from what Discord adds.
func matches(shown, wanted any) bool {
	switch wanted := wanted.(type) {
	case []any:
		list, isList := shown.([]any)
		return isList && slices.EqualFunc(list, wanted, matches)
	case map[string]any:
		object, isObject := shown.(map[string]any)
		return isObject && hasFields(object, wanted)
	}
	return shown == wanted
}

func hasFields(shown, wanted map[string]any) bool {
	for name, value := range wanted {
		if !matches(shown[name], value) {
			return false
		}
	}
	for name, value := range shown {
		if _, isWanted := wanted[name]; !isWanted && !isAddedByDiscord(name, value) {
			return false
		}
	}
	return true
}

// isAddedByDiscord reports whether Discord fills in a field of an embed or a component by itself.
func isAddedByDiscord(name string, value any) bool {
	switch name {
	case "id":
		_, isOfComponent := value.(float64) // an emoji's id is a string
		return isOfComponent
	case "type", "proxy_url", "proxy_icon_url", "width", "height":
		return true
	}
	return false
}
