package settings

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/snowflake/v2"
	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/internal/input/userinput"
)

type testSettings struct {
	LogChannel snowflake.ID `yaml:"log_channel"`
	Prefix     string       `yaml:"prefix"`
	Limit      int          `yaml:"limit"`
	Words      []string     `yaml:"words"`
	Roles      []snowflake.ID
	Quiet      bool
	Every      time.Duration
	Greetings  map[string]string `json:"greetings"`
	Door       struct{ Code string }
}

// section is an app: section of a file.
func section(t *testing.T, yml string) *yaml.Node {
	t.Helper()
	n, err := userinput.Parse([]byte(yml))
	if err != nil {
		t.Fatal(err)
	}
	if n == nil {
		return userinput.Mapping()
	}
	return n
}

func TestSettings(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		app  string
		env  []string
		want testSettings
		err  string
	}{
		"defaults":    {want: testSettings{Limit: 3}},
		"file":        {app: "{limit: 7, words: [a, b]}", want: testSettings{Limit: 7, Words: []string{"a", "b"}}},
		"environment": {app: "{limit: 7}", env: []string{"APP_LIMIT=9", "APP_LOG_CHANNEL=123", "APP_QUIET=true", "APP_ENV=production", "LIMIT=1"}, want: testSettings{Limit: 9, LogChannel: 123, Quiet: true}},
		"texts in the file": {app: `{prefix: 0123, words: [1.10, no, 1_000], greetings: {0049: 1e3}, door: {code: 0070}}`,
			want: testSettings{Limit: 3, Prefix: "0123", Words: []string{"1.10", "no", "1_000"}, Greetings: map[string]string{"0049": "1e3"}, Door: struct{ Code string }{"0070"}}},
		"ids in quotes": {app: `{log_channel: "1152921504606846977", roles: ["1152921504606846979", 1152921504606846981]}`,
			want: testSettings{Limit: 3, LogChannel: 1152921504606846977, Roles: []snowflake.ID{1152921504606846979, 1152921504606846981}}},
		"a text that YAML has a use for": {env: []string{"APP_PREFIX=!"}, want: testSettings{Limit: 3, Prefix: "!"}},
		"a text with a comment's sign":   {env: []string{"APP_PREFIX=pass #1"}, want: testSettings{Limit: 3, Prefix: "pass #1"}},
		"a text in quotes and blanks":    {env: []string{`APP_PREFIX= "a": b `}, want: testSettings{Limit: 3, Prefix: ` "a": b `}},
		"an empty text":                  {app: "{prefix: x, limit: 5}", env: []string{"APP_PREFIX=", "APP_LIMIT="}, want: testSettings{Limit: 5}},
		"lists": {env: []string{"APP_WORDS=!, 0123,#c", "APP_ROLES=1152921504606846977, 2"},
			want: testSettings{Limit: 3, Words: []string{"!", "0123", "#c"}, Roles: []snowflake.ID{1152921504606846977, 2}}},
		"a list as in a file": {env: []string{`APP_WORDS=["a,b", 07]`}, want: testSettings{Limit: 3, Words: []string{"a,b", "07"}}},
		"a map":               {app: "{greetings: {a: b}, limit: 4}", env: []string{"APP_GREETINGS={x: 010}", "APP_EVERY=90s"}, want: testSettings{Limit: 4, Greetings: map[string]string{"x": "010"}, Every: 90 * time.Second}},
		"unknown key":         {app: "{limits: 7, words: [a]}", err: "limits"},
		"wrong type":          {env: []string{"APP_LIMIT=many"}, err: "APP_LIMIT: must be a whole number"},
		"no duration":         {env: []string{"APP_EVERY=90"}, err: "APP_EVERY: must be a duration with a unit"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := testSettings{Limit: 3}
			err := Read(&got, section(t, c.app), c.env)
			if c.err != "" {
				if err == nil || !strings.Contains(err.Error(), c.err) {
					t.Fatalf("%v, want an error about %q", err, c.err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(got, c.want) {
				t.Errorf("%+v, want %+v", got, c.want)
			}
		})
	}
	if err := Read(nil, section(t, "{x: 1, y: 2}"), nil); err == nil {
		t.Error("a section app: that nobody reads is taken")
	}
}
