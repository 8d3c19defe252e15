package discord

import "strings"

// Switches names the switches that the set's privileged intents need, on the application's page "Bot" in
// Discord's developer portal. It returns "" if there are none.
func (i Intents) Switches() string {
	var names []string
	for _, s := range []struct {
		intent Intents
		name   string
	}{
		{IntentGuildMembers, "Server Members Intent"},
		{IntentGuildPresences, "Presence Intent"},
		{IntentMessageContent, "Message Content Intent"},
	} {
		if i&s.intent != 0 {
			names = append(names, s.name)
		}
	}
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}

// Setting formats the set as the value of a setting. Both ParseIntents and ParseIntentsFor with needed parse the result
// to the same set.
func (i Intents) Setting(needed Intents) string {
	text := i.Short()
	if without := needed &^ i; i.Has(IntentsDefault) && without != 0 {
		text += ",-" + strings.ReplaceAll(without.String(), ",", ",-")
	}
	return text
}

// Privileged returns the privileged intents that are needed to receive events of a type or, for messages, their
// content.
func Privileged(event string) Intents {
	switch event {
	case EventMessageCreate, EventMessageUpdate:
		return IntentMessageContent
	}
	_, known := eventGroups[event]
	if !known || IntentsDefault.Brings(event, true) || IntentsDefault.Brings(event, false) {
		return 0
	}
	return eventGroups[event].guild & IntentsPrivileged
}

// IntentsOf returns the intents that bring an event in guilds or, if there are none, in private channels.
// It is 0 for an event that needs no intent.
func IntentsOf(event string) Intents {
	g := eventGroups[event]
	if g.guild != 0 {
		return g.guild
	}
	return g.direct
}

// Short is String with "default" in place of the names that it stands for.
func (i Intents) Short() string {
	switch rest := i &^ IntentsDefault; {
	case !i.Has(IntentsDefault):
		return i.String()
	case rest == 0:
		return "default"
	default:
		return "default," + rest.String()
	}
}
