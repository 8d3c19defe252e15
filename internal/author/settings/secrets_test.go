package settings

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/internal/input/userinput"
)

func TestValues(t *testing.T) {
	t.Parallel()
	root, err := userinput.Parse([]byte(`
apiKey: 00123456
tokens: {weather: [one, "two"]}
db: postgres://joe:p%40ss@db/bot
private_key: |
  three
author: joe
keywords: [hello]
channel: 81384788765712384
every: 1d
`))
	if err != nil {
		t.Fatal(err)
	}
	var v Values
	v.AddFile(root)
	v.AddEnviron([]string{"APP_SMTP_PASS=four,five", "APP_OPENAI=six", "OTHER_TOKEN=seven"})
	if want := []string{"00123456", "one", "two", "p@ss", "p%40ss", "three\n", "four,five", "four",
		"five"}; !slices.Equal(v.Secrets, want) {
		t.Errorf("secrets %q, want %q", v.Secrets, want)
	}
	if want := []string{"postgres://joe:p%40ss@db/bot", "joe", "hello", "six"}; !slices.Equal(v.Others, want) {
		t.Errorf("others %q, want %q", v.Others, want)
	}
}
