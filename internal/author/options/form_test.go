package options

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"
)

type reason struct {
	Reason string `desc:"Why" max:"5" default:"none"`
}

type colour string

type everything struct {
	reason
	MaxUsers int           `desc:"How many" min:"1" max:"1000000"`
	For      time.Duration `max:"4w" default:"1h"`
	Colour   *colour       `choices:"red, Dark blue=db"`
	Share    *float64      `name:"part" choices:"Half=0.5,1"`
	Small    *uint8
	Quiet    bool `default:"true" json:"q"`
	RoleID   *snowflake.ID
	User     *dgo.User
	Member   *dgo.Member
	Resolved *dgo.ResolvedMember
	Role     *dgo.Role
	Channel  *dgo.ResolvedChannel `channels:"text,forum"`
	File     *dgo.Attachment
}

func formOf[T any](t *testing.T) *Form {
	t.Helper()
	form, err := Of(reflect.TypeFor[T]())
	if err != nil {
		t.Fatal(err)
	}
	return form
}

func TestDefinitions(t *testing.T) {
	t.Parallel()
	form := formOf[everything](t)
	if err := form.Complete("reason", dgo.ApplicationCommandOptionTypeString); err != nil {
		t.Fatal(err)
	}
	all, err := form.Definitions()
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		`{"type":4,"name":"max_users","description":"How many","required":true,"min_value":1,"max_value":1000000}`,
		`{"type":3,"name":"reason","description":"Why","autocomplete":true,"max_length":5}`,
		`{"type":3,"name":"for","description":"for"}`,
		`{"type":3,"name":"colour","description":"colour",` +
			`"choices":[{"name":"red","value":"red"},{"name":"Dark blue","value":"db"}]}`,
		`{"type":10,"name":"part","description":"part","choices":[{"name":"Half","value":0.5},{"name":"1","value":1}]}`,
		`{"type":4,"name":"small","description":"small","min_value":0,"max_value":255}`,
		`{"type":5,"name":"quiet","description":"quiet"}`,
		`{"type":3,"name":"role_id","description":"role_id"}`,
		`{"type":6,"name":"user","description":"user"}`,
		`{"type":6,"name":"member","description":"member"}`,
		`{"type":6,"name":"resolved","description":"resolved"}`,
		`{"type":8,"name":"role","description":"role"}`,
		`{"type":7,"name":"channel","description":"channel","channel_types":[0,15]}`,
		`{"type":11,"name":"file","description":"file"}`,
	}
	if len(all) != len(want) {
		t.Fatalf("%d options, want %d", len(all), len(want))
	}
	for i, o := range all {
		if got, _ := json.Marshal(o); string(got) != want[i] {
			t.Errorf("got  %s\nwant %s", got, want[i])
		}
	}
}

var member = dgo.ResolvedMember{Member: dgo.Member{User: dgo.User{ID: 1}}, Permissions: 8}

// given returns a command with options, whose values are JSON.
func given(values map[string]string) dgo.SlashCommandInteractionData {
	data := dgo.SlashCommandInteractionData{Options: map[string]dgo.SlashCommandOption{}, Resolved: dgo.ResolvedData{
		Users:       map[snowflake.ID]dgo.User{1: {ID: 1}, 2: {ID: 2}},
		Members:     map[snowflake.ID]dgo.ResolvedMember{1: member},
		Roles:       map[snowflake.ID]dgo.Role{3: {ID: 3}},
		Channels:    map[snowflake.ID]dgo.ResolvedChannel{4: {ID: 4}, 5: {ID: 5, Type: dgo.ChannelTypeGuildVoice}},
		Attachments: map[snowflake.ID]dgo.Attachment{6: {ID: 6}},
	}}
	for name, value := range values {
		data.Options[name] = dgo.SlashCommandOption{Name: name, Value: json.RawMessage(value)}
	}
	return data
}

func TestFill(t *testing.T) {
	t.Parallel()
	form := formOf[everything](t)
	for _, c := range []struct {
		values map[string]string
		want   everything
	}{
		{
			map[string]string{"max_users": "3"},
			everything{reason: reason{"none"}, MaxUsers: 3, For: time.Hour, Quiet: true},
		},
		{
			map[string]string{
				"max_users": "1", "reason": `"ääääü"`, "for": `"1W 2d 30m"`, "colour": `"db"`, "part": "0.5",
				"small": "0", "quiet": "false", "role_id": `"18446744073709551615"`, "user": `"2"`, "member": `"1"`,
				"resolved": `"1"`, "role": `"3"`, "channel": `"4"`, "file": `"6"`,
			},
			everything{
				reason: reason{"ääääü"}, MaxUsers: 1, For: 9*24*time.Hour + 30*time.Minute,
				Colour: new(colour("db")), Share: new(0.5), Small: new(uint8(0)), RoleID: new(snowflake.ID(1<<64 - 1)),
				User: &dgo.User{ID: 2}, Member: &member.Member, Resolved: &member, Role: &dgo.Role{ID: 3},
				Channel: &dgo.ResolvedChannel{ID: 4}, File: &dgo.Attachment{ID: 6},
			},
		},
	} {
		var got everything
		if problem := form.Fill(&got, given(c.values)); problem != "" || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%v: %q\ngot  %+v\nwant %+v", c.values, problem, got, c.want)
		}
	}
}

func TestInvalidValues(t *testing.T) {
	t.Parallel()
	const aDuration = "a duration such as 10m, 1h30m or 7d"
	form := formOf[everything](t)
	for _, c := range [][3]string{
		{"max_users", "0", "at least 1"},
		{"max_users", "1000001", "at most 1000000"},
		{"max_users", "1.5", "a whole number"},
		{"reason", `"sixsix"`, "at most 5 characters long"},
		{"for", `"29d"`, "at most 4w"},
		{"for", `"-1h"`, aDuration},
		{"for", `"10"`, aDuration},
		{"for", `"1d2"`, aDuration},
		{"for", `" "`, aDuration},
		{"for", `"99999999999d"`, aDuration},
		{"for", `"9999w2562047h"`, aDuration},
		{"colour", `"Dark blue"`, "one of the listed choices"},
		{"part", `"NaN"`, "a number"},
		{"small", "256", "smaller"},
		{"small", "-1", "larger"},
		{"role_id", `"@everyone"`, "an id"},
		{"member", `"2"`, "a member of this server"},
		{"resolved", `"2"`, "a member of this server"},
		{"role", `"1"`, "a role"},
		{"channel", `"5"`, "another kind of channel"},
	} {
		want := "`" + c[0] + "` must be " + c[2] + "."
		if got := form.Fill(new(everything), given(map[string]string{c[0]: c[1]})); got != want {
			t.Errorf("%s = %s: %q, want %q", c[0], c[1], got, want)
		}
	}
}

func TestMistakesInAStruct(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		value     any
		tag, want string
	}{
		{[]string{}, ``, "unsupported option type []string"},
		{0, `mxa:"1"`, `unknown tag "mxa"`},
		{0, `max:1`, "malformed tag"},
		{0, `min:"1",max:"2"`, `unknown tag ",max"`},
		{0, `desc:"\d"`, "not a valid Go string"},
		{0, `max:"1.5"`, "must be a whole number"},
		{0, `min:"2" max:"1"`, "the min tag is greater than the max tag"},
		{0, `min:"2" default:"1"`, "must be at least 2"},
		{0, `choices:"1,two"`, `"two" must be a whole number`},
		{"", `choices:"a,b" default:"c"`, "one of the listed choices"},
		{"", `channels:"text"`, "channels tag doesn't apply to type string"},
		{true, `min:"1"`, "min and max tags don't apply to type bool"},
		{true, `choices:"true"`, "choices tag doesn't apply to type bool"},
		{new(0), `default:"1"`, "make it a non-pointer, or remove the default tag"},
		{dgo.User{}, `default:"1"`, "use a pointer"},
		{dgo.ResolvedChannel{}, `channels:"txet"`, `unknown channel type "txet"`},
	} {
		field := reflect.StructField{Name: "X", Type: reflect.TypeOf(c.value), Tag: reflect.StructTag(c.tag)}
		_, err := Of(reflect.StructOf([]reflect.StructField{field}))
		if err == nil || !strings.HasPrefix(err.Error(), "field X: ") || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%T `%s`: %v, want %q", c.value, c.tag, err, c.want)
		}
	}
	for want, v := range map[string]any{"must be a struct": 7, "not discord.User": dgo.User{}, "exported": bound{}} {
		if _, err := Of(reflect.TypeOf(v)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%T: %v, want %q", v, err, want)
		}
	}
}

func TestOptionNames(t *testing.T) {
	t.Parallel()
	for field, want := range map[string]string{
		"To": "to", "MaxUsers": "max_users", "URL": "url", "URLPath": "url_path", "UserIDs": "user_ids",
		"Option2": "option2", "Top10List": "top10_list", "A_B": "a_b", "Größe": "größe",
	} {
		if got := snakeCase(field); got != want {
			t.Errorf("%s: %q, want %q", field, got, want)
		}
	}
}
