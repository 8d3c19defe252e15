package sim_test

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/botnode/botnode/discord/sim"
)

// openAPI is Discord's description of its API: specs/openapi.json of github.com/discord/discord-api-spec.
type openAPI struct {
	document m
	compiler *jsonschema.Compiler
}

// readOpenAPI skips the test if the file isn't at hand.
func readOpenAPI(t *testing.T) *openAPI {
	t.Helper()
	const variable = "BOTNODE_TEST_OPENAPI"
	data, err := os.ReadFile(cmp.Or(os.Getenv(variable), "../../../shared/discord/openapi.json"))
	if errors.Is(err, fs.ErrNotExist) && os.Getenv(variable) == "" {
		t.Skip("needs openapi.json of discord/discord-api-spec; set " + variable + " to its path")
	}
	if err != nil {
		t.Fatal(err)
	}
	api := &openAPI{document: parse(t, data).(m), compiler: jsonschema.NewCompiler()}
	if err := api.compiler.AddResource("openapi.json", api.document); err != nil {
		t.Fatal(err)
	}
	return api
}

func parse(t *testing.T, data []byte) any {
	t.Helper()
	v, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		t.Fatalf("%v in %.200s", err, data)
	}
	return v
}

// valuesAt returns the values at a path of field names. It takes all items of each list on the way.
func valuesAt(v any, path ...string) (found []any) {
	switch v := v.(type) {
	case nil:
		return nil
	case []any:
		for _, item := range v {
			found = append(found, valuesAt(item, path...)...)
		}
		return found
	case m:
		if len(path) > 0 {
			return valuesAt(v[path[0]], path[1:]...)
		}
	}
	return []any{v}
}

// validate checks a value against the schema at a JSON pointer.
func (api *openAPI) validate(pointer string, v any) error {
	schema, err := api.compiler.Compile("openapi.json#" + pointer)
	if err != nil {
		return err
	}
	return schema.Validate(v)
}

var parameter = regexp.MustCompile(`\{\w+\}`)

// pathOf returns the file's path for a path of the simulator, whose parameters have other names.
func (api *openAPI) pathOf(own string) string {
	for path := range api.document["paths"].(m) {
		if parameter.ReplaceAllString(path, "{}") == parameter.ReplaceAllString(own, "{}") {
			return path
		}
	}
	return ""
}

// check returns how a response differs from what the file says.
func (api *openAPI) check(t *testing.T, r response) error {
	t.Helper()
	if r.status >= 400 {
		body := parse(t, r.raw).(m)
		// The file gives the errors of fields numbers as their codes, but Discord sends names (reference.mdx).
		delete(body, "errors")
		return api.validate("/components/schemas/ErrorResponse", body)
	}
	method, own, _ := strings.Cut(r.route, " ")
	keys := []string{"paths", api.pathOf(own), strings.ToLower(method), "responses", strconv.Itoa(r.status)}
	if valuesAt(api.document, keys...) == nil {
		return errors.New("the file has no such route, or not with this status")
	}
	keys = append(keys, "content", "application/json", "schema")
	if valuesAt(api.document, keys...) == nil && len(r.raw) == 0 {
		return nil
	}
	keys[1] = strings.ReplaceAll(keys[1], "/", "~1")
	keys[6] = "application~1json"
	return api.validate("/"+strings.Join(keys, "/"), parse(t, r.raw))
}

// inBothWorlds runs check after a tour of the default guilds, and after one of varied guilds.
func inBothWorlds(t *testing.T, check func(*testing.T, *tour)) {
	t.Helper()
	t.Run("default", func(t *testing.T) { afterTour(t, sim.Options{}, check) })
	t.Run("varied", func(t *testing.T) { afterTour(t, sim.Options{Varied: true, GuildSizes: []int{50}}, check) })
}

func TestResponsesFitOpenAPI(t *testing.T) {
	api := readOpenAPI(t)
	inBothWorlds(t, func(t *testing.T, x *tour) {
		wrong := 0
		for _, r := range x.responses {
			if err := api.check(t, r); err != nil {
				wrong++
				t.Errorf("%s, status %d: %v", r.route, r.status, err)
			}
		}
		t.Logf("%d of %d responses differ from the file", wrong, len(x.responses))
	})
}

// eventSchemas names the file's schema for the objects in events. The keys are a pattern for the event's type, and the
// path of the objects in its data.
var eventSchemas = map[string]string{
	"READY user":                             "UserResponse",
	"GUILD_(CREATE|UPDATE)":                  "GuildResponse",
	"GUILD_CREATE channels":                  "GuildChannelResponse",
	"GUILD_CREATE threads":                   "ThreadResponse",
	"GUILD_CREATE stage_instances":           "StageInstanceResponse",
	"GUILD_CREATE guild_scheduled_events":    "ExternalScheduledEventResponse",
	"GUILD_CREATE voice_states":              "VoiceStateResponse",
	".* members":                             "GuildMemberResponse",
	".* soundboard_sounds":                   "SoundboardSoundResponse",
	"GUILD_ROLE_.* role":                     "GuildRoleResponse",
	"GUILD_EMOJIS_UPDATE emojis":             "EmojiResponse",
	"GUILD_STICKERS_UPDATE stickers":         "GuildStickerResponse",
	"GUILD_SOUNDBOARD_SOUND_(CREATE|UPDATE)": "SoundboardSoundResponse",
	"GUILD_SCHEDULED_EVENT_.*":               "ExternalScheduledEventResponse",
	"STAGE_INSTANCE_.*":                      "StageInstanceResponse",
	"GUILD_MEMBER_(ADD|UPDATE)":              "GuildMemberResponse",
	"GUILD_(MEMBER_REMOVE|BAN_.*) user":      "UserResponse",
	"CHANNEL_(CREATE|UPDATE|DELETE)":         "GuildChannelResponse",
	"THREAD_(CREATE|UPDATE)":                 "ThreadResponse",
	"MESSAGE_(CREATE|UPDATE)":                "MessageResponse",
	"MESSAGE_(CREATE|UPDATE) member":         "BasicGuildMemberResponse",
	"(MESSAGE_REACTION|TYPING)_.* member":    "GuildMemberResponse",
	"VOICE_STATE_UPDATE":                     "VoiceStateResponse",
	"INTERACTION_CREATE member":              "GuildMemberResponse",
	"INTERACTION_CREATE message":             "MessageResponse",
}

// restOnly has the fields that the file requires of a schema, and that the gateway doesn't always send.
var restOnly = map[string][]string{
	"UserResponse":         {"flags"},
	"GuildChannelResponse": {"guild_id"},                // not in GUILD_CREATE
	"VoiceStateResponse":   {"guild_id", "self_stream"}, // the first not in GUILD_CREATE, the second only if true
	"ThreadMemberResponse": {"id", "user_id"},           // not in GUILD_CREATE
}

func TestEventsFitOpenAPI(t *testing.T) {
	api := readOpenAPI(t)
	for name, fields := range restOnly {
		schema := valuesAt(api.document, "components", "schemas", name)[0].(m)
		schema["required"] = slices.DeleteFunc(schema["required"].([]any), func(field any) bool {
			return slices.Contains(fields, field.(string))
		})
	}
	checked := map[string]int{}
	inBothWorlds(t, func(t *testing.T, x *tour) {
		for where, schema := range eventSchemas {
			words := strings.Fields(where)
			for _, v := range x.eventValues(regexp.MustCompile("^"+words[0]+"$"), words[1:]) {
				checked[where]++
				if err := api.validate("/components/schemas/"+schema, v); err != nil {
					t.Errorf("%s: %v", where, err)
					break // the other events would mostly repeat it
				}
			}
		}
	})
	for where := range eventSchemas {
		if checked[where] == 0 {
			t.Errorf("no event of the tour has %s", where)
		}
	}
}

// eventValues returns the values at a path in the events whose type matches.
func (x *tour) eventValues(kind *regexp.Regexp, path []string) (found []any) {
	for _, e := range x.events {
		if kind.MatchString(e.T) {
			found = append(found, valuesAt(parse(x.t, e.D), path...)...)
		}
	}
	return found
}
