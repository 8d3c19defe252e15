package payload

import (
	"bytes"
	"encoding/json"
	"slices"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// lists names the lists of an event from which an element can safely be dropped, because the other elements stay true.
// A member's roles and a command's options don't qualify: without a role, a member might be allowed what that role
// forbids.
var lists = []string{
	"channels", "threads", "members", "presences", "voice_states", "stage_instances",
	"guild_scheduled_events", "soundboard_sounds", "emojis", "stickers",
}

// repairLists drops the list elements that disgo can't read. If the event is unreadable even with
// empty lists, the cause lies elsewhere, and the event is returned with empty lists.
func repairLists(d []byte, reads func([]byte) bool) []byte {
	full := make(map[string][]byte)
	base := d
	for _, name := range lists {
		if val := jsonscan.Get(d, name); len(val) > 0 && val[0] == '[' {
			full[name] = val
			base = with(base, name, []byte("[]"))
		}
	}
	if len(full) == 0 || !reads(base) {
		return base
	}
	out := base
	for _, name := range lists {
		var all [][]byte
		_ = jsonscan.Elements(full[name], func(val []byte) bool {
			all = append(all, val)
			return true
		})
		known := readable(all, func(some [][]byte) bool { return reads(with(base, name, array(some))) })
		if len(known) > 0 {
			out = with(out, name, array(known))
		}
	}
	return out
}

// readable returns the elements that can be read. It bisects the list, because most elements are readable.
func readable(all [][]byte, read func([][]byte) bool) [][]byte {
	switch {
	case len(all) == 0 || read(all):
		return all
	case len(all) == 1:
		return nil
	}
	half := len(all) / 2
	return slices.Concat(readable(all[:half], read), readable(all[half:], read))
}

// repairClick turns the use of a component whose type disgo doesn't know, such as an item of an overflow menu, into a
// click on a button with the same custom_id.
func repairClick(d []byte) []byte {
	data := jsonscan.Get(d, "data")
	typ := jsonscan.Get(data, "component_type")
	if typ == nil {
		return d
	}
	var probe dgo.ComponentInteraction
	isKnown := json.Unmarshal(with([]byte("{}"), "data", with([]byte("{}"), "component_type", typ)), &probe) == nil
	if isKnown {
		return d
	}
	const button = "2"
	return with(d, "data", with(data, "component_type", []byte(button)))
}

// repairChannel gives an interaction a channel that disgo can read. disgo accepts only message
// channels, but commands also run in forums and categories. Such a channel becomes a text channel
// with the same id, name and permissions.
func repairChannel(d []byte, reads func([]byte) bool) []byte {
	channel := jsonscan.Get(d, "channel")
	if channel == nil || reads(d) || !reads(without(d, "channel")) {
		return d
	}
	if text := with(d, "channel", with(channel, "type", []byte("0"))); reads(text) {
		return text
	}
	id := jsonscan.Get(channel, "id")
	if least := with(d, "channel", with([]byte("{}"), "id", id)); id != nil && reads(least) {
		return least
	}
	return without(d, "channel")
}

// addRecipient adds an empty recipient to an interaction's private channel that has none: disgo's
// DMChannel.Name panics without a recipient.
func addRecipient(d []byte) []byte {
	const private = 1
	channel := jsonscan.Get(d, "channel")
	if typ, ok := jsonscan.Int(jsonscan.Get(channel, "type")); !ok || typ != private {
		return d
	}
	named := false
	_ = jsonscan.Elements(jsonscan.Get(channel, "recipients"), func([]byte) bool {
		named = true
		return false
	})
	if named {
		return d
	}
	return with(d, "channel", with(channel, "recipients", []byte("[{}]")))
}

// with returns a copy of a JSON object in which the field name is set to val.
func with(obj []byte, name string, val []byte) []byte {
	key, _ := json.Marshal(name) // a string always encodes
	patch := slices.Concat([]byte("{"), key, []byte(":"), val, []byte("}"))
	return jsonscan.Merge(nil, obj, patch, nil)
}

// without returns a copy of a JSON object without the field name.
func without(obj []byte, name string) []byte {
	return jsonscan.Merge(nil, nil, obj, func(key []byte) bool { return string(key) == name })
}

func array(elements [][]byte) []byte {
	return slices.Concat([]byte("["), bytes.Join(elements, []byte(",")), []byte("]"))
}
