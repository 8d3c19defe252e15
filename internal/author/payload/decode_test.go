package payload

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
)

// What disgo doesn't know costs no more than itself.
func TestGuildComesWithoutWhatIsUnknown(t *testing.T) {
	t.Parallel()
	const guild = `{"id":"1","name":"g","roles":[{"id":"1","name":"all"}],
		"channels":[{"id":"10","type":0,"name":"a"},{"id":"11","type":77},{"id":"12","type":2,"name":"b"},{"id":"13","type":78},{"id":"14","type":1}],
		"threads":[{"id":"20","type":11,"name":"t"}],"members":[{"user":{"id":"5"},"roles":[{"name":"1"}]},{"user":{"id":"6"},"roles":["1"]}]}`
	v, err := Decode("GUILD_CREATE", []byte(guild))
	if err != nil {
		t.Fatal(err)
	}
	e := v.(gateway.EventGuildCreate)
	var names []string
	for _, c := range e.Channels {
		names = append(names, c.Name())
	}
	if strings.Join(names, " ") != "a b" || len(e.Threads) != 1 || len(e.Roles) != 1 || len(e.Members) != 1 || e.Members[0].User.ID != 6 {
		t.Errorf("channels %v, %d threads, roles %v, members %v", names, len(e.Threads), e.Roles, e.Members)
	}
}

// interaction is a command that was used in a channel.
func interaction(channel string) string {
	return `{"id":"1","application_id":"2","type":2,"token":"secret","user":{"id":"5","username":"joe"},
		"data":{"id":"3","name":"hello","type":1},"channel":` + channel + `}`
}

// A command comes, and with the id of its channel, wherever it is used.
func TestInteractionsOfAnyChannel(t *testing.T) {
	t.Parallel()
	for _, typ := range []int{0, 1, 2, 3, 4, 5, 10, 11, 12, 13, 14, 15, 16, 99} {
		v, err := Decode("INTERACTION_CREATE", []byte(interaction(fmt.Sprintf(`{"id":"7","type":%d,"permissions":"8"}`, typ))))
		if err != nil {
			t.Errorf("type %d: %v", typ, err)
			continue
		}
		i := v.(gateway.EventInteractionCreate).Interaction.(discord.ApplicationCommandInteraction)
		if c := i.Channel(); c.ID() != 7 || c.Permissions != 8 || c.Name() != "" || i.Data.CommandName() != "hello" {
			t.Errorf("type %d: %+v", typ, c)
		}
	}
	v, err := Decode("INTERACTION_CREATE", []byte(interaction(`{"id":"7","type":1,"recipients":[{"id":"5","username":"joe"}]}`)))
	if err != nil || v.(gateway.EventInteractionCreate).Channel().Name() != "joe" {
		t.Errorf("a private channel with a recipient: %v, %v", v, err)
	}
	v, err = Decode("INTERACTION_CREATE", []byte(interaction(`{"id":"7","type":15,"name":{"x":1}}`)))
	if err != nil || v.(gateway.EventInteractionCreate).Channel().ID() != 7 {
		t.Errorf("a channel that can't be read at all: %v, %v", v, err)
	}
}

// Some servers send a member's roles whole: their ids are what Discord sends.
func TestRolesAreNamedByTheirIDs(t *testing.T) {
	t.Parallel()
	const member = `{"user":{"id":"5"},"roles":[{"id":"8","name":"<a>"},{"id":9}],"permissions":"8"}`
	d := strings.Replace(interaction(`{"id":"7","type":15}`), `"user":`, `"guild_id":"1","member":`+member+`,"user":`, 1)
	d = strings.Replace(d, `"name":"hello"`, `"name":"hello","resolved":{"users":{"5":{"id":"5"}},"members":{"5":`+member+`}}`, 1)
	v, err := Decode("INTERACTION_CREATE", []byte(d))
	if err != nil {
		t.Fatal(err)
	}
	i := v.(gateway.EventInteractionCreate).Interaction.(discord.ApplicationCommandInteraction)
	resolved := i.Data.(discord.SlashCommandInteractionData).Resolved.Members[5]
	if got := fmt.Sprint(i.Member().RoleIDs, resolved.RoleIDs, i.Channel().ID()); got != "[8 9] [8 9] 7" {
		t.Errorf("roles, those of the resolved member, and the channel: %s", got)
	}
	v, err = Decode("GUILD_MEMBER_UPDATE", []byte(`{"guild_id":"1",`+member[1:]))
	if err != nil || len(v.(gateway.EventGuildMemberUpdate).RoleIDs) != 2 {
		t.Errorf("%+v, %v", v, err)
	}
}

// An error names the type and the field, and quotes nothing.
func TestUnreadableNamesTheField(t *testing.T) {
	t.Parallel()
	with := func(old, by string) string { return strings.Replace(interaction(`{"id":"7","type":0}`), old, by, 1) }
	for _, x := range []struct{ event, d, into, field string }{
		{"CHANNEL_CREATE", `{"id":"1","type":4242,"name":"secret"}`, "gateway.EventChannelCreate", "type"},
		{"CHANNEL_CREATE", `{"id":"1","type":1,"name":"secret"}`, "gateway.EventChannelCreate", "type"}, // disgo panics
		{"CHANNEL_UPDATE", `{"id":"1","type":0,"permission_overwrites":[{"id":"1","type":4242}]}`, "gateway.EventChannelUpdate", "permission_overwrites"},
		{"GUILD_CREATE", `{"id":"1","name":["secret"],"channels":[{"id":"1","type":4242}]}`, "gateway.EventGuildCreate", "name"},
		{"GUILD_MEMBER_UPDATE", `{"guild_id":"1","user":{"id":"1","username":"secret"},"roles":[{"name":"4242"}]}`, "gateway.EventGuildMemberUpdate", "roles"},
		{"MESSAGE_CREATE", `{"id":"1","member":{"roles":[{"name":"4242"}]},"content":"secret"}`, "gateway.EventMessageCreate", "member.roles"},
		{"INTERACTION_CREATE", with(`"user":`, `"member":{"roles":[{"name":"4242"}]},"user":`), "gateway.EventInteractionCreate", "member.roles"},
		{"INTERACTION_CREATE", with(`"name":"hello","type":1`, `"name":"hello","type":4242`), "gateway.EventInteractionCreate", "data.type"},
		{"INTERACTION_CREATE", with(`"type":2`, `"type":4242`), "gateway.EventInteractionCreate", "type"},
		{"INTERACTION_CREATE", with(`"name":"hello"`, `"name":"hello","options":[{"name":"a","type":2,"options":[]}]`), "gateway.EventInteractionCreate", "data.options"},
		{"MESSAGE_CREATE", `[]`, "gateway.EventMessageCreate", ""},
		{"MESSAGE_CREATE", `{"id":`, "gateway.EventMessageCreate", ""},
	} {
		_, err := Decode(x.event, []byte(x.d))
		var u *UnreadableError
		if !errors.As(err, &u) || u.Event != x.event || u.Into != x.into || u.Field != x.field {
			t.Errorf("%s %s: %v", x.event, x.d, err)
			continue
		}
		if s := err.Error(); strings.Contains(s, "secret") || strings.Contains(s, "4242") {
			t.Errorf("%s is quoted: %s", x.event, s)
		}
	}
}

// FuzzDecode: no payload ends the process.
func FuzzDecode(f *testing.F) {
	f.Add("INTERACTION_CREATE", interaction(`{"id":"7","type":1}`))
	f.Add("GUILD_CREATE", `{"channels":[{"type":99}],"threads":[1]}`)
	f.Add("CHANNEL_DELETE", `{"type":1}`)
	f.Fuzz(func(t *testing.T, event, d string) {
		if v, err := Decode(event, []byte(d)); (v == nil) == (err == nil) {
			t.Errorf("%v and %v", v, err)
		}
	})
}

func TestClickOnAComponentOfAnyTypeKeepsItsID(t *testing.T) {
	t.Parallel()
	for typ, want := range map[int]discord.ComponentType{3: 3, 26: 2, 99: 2} {
		// disgo can't read the channel, a forum, so a menu that it knows is repaired too.
		d := fmt.Sprintf(`{"id":"1","type":3,"channel":{"id":"7","type":15},"message":{"id":"4"},
			"data":{"component_type":%d,"custom_id":"ban"}}`, typ)
		v, err := Decode("INTERACTION_CREATE", []byte(d))
		if err != nil {
			t.Fatalf("type %d: %v", typ, err)
		}
		data := v.(gateway.EventInteractionCreate).Interaction.(discord.ComponentInteraction).Data
		if data.CustomID() != "ban" || data.Type() != want {
			t.Errorf("type %d: %#v", typ, data)
		}
	}
}
