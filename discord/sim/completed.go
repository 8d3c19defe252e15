package sim

import (
	"encoding/json"
	"maps"
	"slices"
)

// This file adds the fields to a bot's embeds and components that Discord adds when it stores a message.

// setDefaults gives o those of the fields that it lacks, or has as null.
func setDefaults(o, fields obj) {
	for name, value := range fields {
		if o[name] == nil {
			o[name] = value
		}
	}
}

// objectsIn returns the objects in a decoded value, which is an object or a list of them.
func objectsIn(v any) (out []obj) {
	switch v := v.(type) {
	case obj:
		out = append(out, v)
	case []any:
		for _, item := range v {
			out = append(out, objectsIn(item)...)
		}
	}
	return out
}

func decodeEach(list []json.RawMessage) []obj {
	out := make([]obj, len(list))
	for i, r := range list {
		out[i] = decode(r)
	}
	return out
}

func completedEmbeds(list []json.RawMessage) []obj {
	embeds := decodeEach(list)
	for _, e := range embeds {
		setDefaults(e, obj{"type": "rich"})
		for _, field := range objectsIn(e["fields"]) {
			setDefaults(field, obj{"inline": false})
		}
	}
	return embeds
}

var (
	menuDefaults  = obj{"min_values": 1, "max_values": 1}
	mediaDefaults = obj{"description": nil, "spoiler": false}

	// componentDefaults has the defaults of each type of component (components/reference.mdx).
	componentDefaults = map[int]obj{
		componentMenu: menuDefaults, 5: menuDefaults, 6: menuDefaults, 7: menuDefaults, 8: menuDefaults,
		componentThumbnail: mediaDefaults,
		componentFile:      {"name": nil, "size": nil, "spoiler": false},
		componentSeparator: {"spacing": 1, "divider": true},
		componentContainer: {"accent_color": nil, "spoiler": false},
	}
)

// completedComponents also numbers the components that have no id, with the lowest numbers that no other has.
func completedComponents(list []json.RawMessage, message ID) []obj {
	top := decodeEach(list)
	all := withInner(top)
	taken := map[int]bool{0: true}
	for _, c := range all {
		taken[intIn(c["id"])] = true
	}
	next := 0
	for _, c := range all {
		if intIn(c["id"]) == 0 {
			for taken[next] {
				next++
			}
			taken[next] = true
			c["id"] = next
		}
		setDefaults(c, componentDefaults[intIn(c["type"])])
		completeMedia(c, message)
		nameEmojis(append(objectsIn(c["options"]), c))
		for _, item := range objectsIn(c["items"]) {
			if intIn(c["type"]) == componentGallery {
				setDefaults(item, mediaDefaults)
			}
			completeMedia(item, message)
		}
	}
	return top
}

// withInner lists the components, each followed by those in it.
func withInner(components []obj) (all []obj) {
	for _, c := range components {
		if c["type"] != nil { // items and groups have none
			all = append(all, c)
		}
		all = append(all, withInner(objectsIn([]any{c["components"], c["accessory"], c["items"], c["groups"]}))...)
	}
	return all
}

// nameEmojis makes up a name for each emoji that buttons or options give only by its id. Discord looks the name up.
func nameEmojis(owners []obj) {
	for _, o := range owners {
		for _, emoji := range objectsIn(o["emoji"]) {
			setDefaults(emoji, obj{"name": "emoji"})
		}
	}
}

func completeMedia(o obj, message ID) {
	for _, media := range slices.Concat(objectsIn(o["media"]), objectsIn(o["file"])) {
		maps.Copy(media, obj{"id": message, "proxy_url": media["url"]})
	}
}

// intIn returns a decoded value as a number, or 0 if it is none.
func intIn(v any) int { return read[int](encode(v)) }
