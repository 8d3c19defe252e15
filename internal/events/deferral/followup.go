package deferral

import (
	"fmt"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// typeCommand is the type of a command's interaction. Only the first answer to a command has the field "interaction".
const typeCommand = 2

// CompleteMessage gives a command's follow-up the field "interaction", which Discord gives only to a first answer
// (discord.js#6467). A follow-up may stand in for a first answer that came late, and libraries find a message's buttons
// by that field. Nothing in a follow-up says whether it stands in, so every follow-up gets the field.
//
// Without a path, object is the message. Otherwise path has the names of the nested fields that lead to the message.
// same reports that nothing was added.
func CompleteMessage(object []byte, path ...string) (completed []byte, same bool) {
	if len(path) > 0 {
		inner, same := CompleteMessage(jsonscan.Get(object, path[0]), path[1:]...)
		if same {
			return object, true
		}
		return withField(object, path[0], inner), false
	}
	kind, _ := jsonscan.Int(jsonscan.Get(jsonscan.Get(object, "interaction_metadata"), "type"))
	if kind != typeCommand || isObject(jsonscan.Get(object, "interaction")) {
		return object, true
	}
	field := InteractionField(object)
	if field == nil {
		return object, true
	}
	return withField(object, "interaction", field), false
}

// InteractionField derives a message's field "interaction" from its "interaction_metadata". It returns nil if the
// metadata lacks the id or the user. Discord doesn't promise the command's name in the metadata (api-docs#6962), so the
// name in the result may be empty.
func InteractionField(message []byte) []byte {
	metadata := jsonscan.Get(message, "interaction_metadata")
	id := jsonscan.ID(jsonscan.Get(metadata, "id"))
	user := jsonscan.Get(metadata, "user")
	if id == 0 || !isObject(user) {
		return nil
	}
	kind, _ := jsonscan.Int(jsonscan.Get(metadata, "type"))
	name := jsonscan.Get(metadata, "name")
	if jsonscan.String(name) == "" {
		name = []byte(`""`)
	}
	return fmt.Appendf(nil, `{"id":"%d","type":%d,"name":%s,"user":%s}`, id, kind, name, user)
}

func isObject(value []byte) bool { return len(value) > 0 && value[0] == '{' }

func withField(object []byte, name string, value []byte) []byte {
	return jsonscan.Merge(nil, object, fmt.Appendf(nil, `{%q:%s}`, name, value), nil)
}
