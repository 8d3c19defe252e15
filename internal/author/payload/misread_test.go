package payload

import (
	"encoding/json"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
)

const boosterRole = `{"id":"2","name":"\"guild_connections\":null","tags":{"premium_subscriber" : null}}`

func checkBooster(t *testing.T, where string, role dgo.Role) {
	t.Helper()
	isRight := role.GuildID == 7 && role.Name == `"guild_connections":null`
	if !isRight || role.Tags == nil || *role.Tags != (dgo.RoleTag{PremiumSubscriber: true}) {
		t.Errorf("%s: the role %q of guild %d has the tags %+v", where, role.Name, role.GuildID, role.Tags)
	}
}

func TestChosenRolesAreComplete(t *testing.T) {
	t.Parallel()
	const resolved = `"resolved":{"roles":{"2":` + boosterRole + `}}`
	interaction := func(typ, data string) dgo.Interaction {
		d := `{"type":` + typ + `,"guild_id":"7","data":{` + data + `,` + resolved + `}}`
		return decoded[gateway.EventInteractionCreate](t, "INTERACTION_CREATE", d).Interaction
	}
	command := interaction("2", `"type":1`).(dgo.ApplicationCommandInteraction)
	checkBooster(t, "a command", command.SlashCommandInteractionData().Resolved.Roles[2])
	menu := interaction("3", `"component_type":6`).(dgo.ComponentInteraction)
	checkBooster(t, "a menu of roles", menu.RoleSelectMenuInteractionData().Resolved.Roles[2])
	menu = interaction("3", `"component_type":7`).(dgo.ComponentInteraction)
	checkBooster(t, "a menu of mentionables", menu.MentionableSelectMenuInteractionData().Resolved.Roles[2])
	modal := interaction("5", `"components":[]`).(dgo.ModalSubmitInteraction)
	checkBooster(t, "a modal", modal.Data.Resolved.Roles[2])
}

func TestMisspelledFieldsAreRead(t *testing.T) {
	t.Parallel()
	action := decoded[gateway.EventAutoModerationActionExecution](t, "AUTO_MODERATION_ACTION_EXECUTION",
		`{"matched_keyword":"a \"$1\" \\","content":"c"}`)
	if got := action.MatchedKeywords; got == nil || *got != `a "$1" \` || action.Content != "c" {
		t.Errorf("the action is %+v", action)
	}
	thread := decoded[gateway.EventThreadCreate](t, "THREAD_CREATE", `{"id":"4","type":11,"member":{"user_id":"8"}}`)
	if thread.ThreadMember.UserID != 8 {
		t.Errorf("the thread's member is %+v", thread.ThreadMember)
	}
	integration := decoded[gateway.EventIntegrationCreate](t, "INTEGRATION_CREATE",
		`{"type":"twitch","subscriber_count":12}`)
	if got := integration.Integration.(dgo.TwitchIntegration).SubscriberCount; got != 12 {
		t.Errorf("%d subscribers, want 12", got)
	}
}

func TestUnknownEventsStayAsTheyAre(t *testing.T) {
	t.Parallel()
	if got := decoded[gateway.EventUnknown](t, "NEW_EVENT", boosterRole); string(got) != boosterRole {
		t.Errorf("the event is %s", got)
	}
}

func TestOldChannelOfOneKindHasItsGuild(t *testing.T) {
	t.Parallel()
	var text dgo.GuildTextChannel
	if err := Unmarshal([]byte(`{"id":"3","type":0}`), &text, 7); err != nil || text.GuildID() != 7 {
		t.Errorf("the guild is %d: %v", text.GuildID(), err)
	}
	var raw json.RawMessage
	if err := Unmarshal([]byte(boosterRole), &raw, 7); err != nil || string(raw) != boosterRole {
		t.Errorf("the JSON is %s: %v", raw, err)
	}
}

func TestMembersOfAMenuHaveTheirUsers(t *testing.T) {
	t.Parallel()
	chosen := func(componentType string) dgo.ComponentInteraction {
		d := `{"type":3,"guild_id":"7","data":{"component_type":` + componentType +
			`,"resolved":{"members":{"8":{"nick":"n"}},"users":{"8":{"id":"8","username":"ann"}}}}}`
		return decoded[gateway.EventInteractionCreate](t, "INTERACTION_CREATE", d).Interaction.(dgo.ComponentInteraction)
	}
	for menu, member := range map[string]dgo.ResolvedMember{
		"users":        chosen("5").UserSelectMenuInteractionData().Resolved.Members[8],
		"mentionables": chosen("7").MentionableSelectMenuInteractionData().Resolved.Members[8],
	} {
		if member.User.Username != "ann" || member.GuildID != 7 {
			t.Errorf("in a menu of %s, the member is %q of guild %d", menu, member.User.Username, member.GuildID)
		}
	}
}
