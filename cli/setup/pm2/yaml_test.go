package pm2

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestYAMLKeepsWhatIsWritten(t *testing.T) {
	a := readOne(t, "process.yml", `
shared: &shared {PIN: 0123, V: 1}
apps:
  - script: bot.js
    args: [--shard, 007]
    instances: 1
    watch: false
    env:
      V: 1.10
      <<: [*shared, {PIN: 4, ON: True}]
      GUILD: 123456789012345678901
      PREFIX: !
      TEXT: !!str 5
`)
	const want = "node|bot.js|--shard|007 map[GUILD:123456789012345678901 ON:true PIN:0123 PREFIX:! TEXT:5 V:1.10] []"
	if got := fmt.Sprint(commandOf(a), " ", a.Env, " ", a.Remarks); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestBadYAML(t *testing.T) {
	aliases := func(value string, lines int) string {
		text := "a0: &a0 " + value + "\n"
		for i := range lines {
			text += fmt.Sprintf("a%d: &a%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d,", i), 9))
		}
		return text
	}
	for want, text := range map[string]string{
		"line 3: the line begins with a tab": "script: bot.js\nenv:\n\tA: hidden\n",
		"line 2: a string that starts with":  "script: bot.js\nargs: !a hidden\n",
		"put it in quotes":                   "script: bot.js\nenv: {A: *hidden}\n",
		"aliases expand to more than":        aliases("hidden", 10),
		"exceed 8 MiB in line 1":             aliases(strings.Repeat("hidden", 1000), 5),
		"no app with a script":               "",
	} {
		_, _, err := read(t, files{"ecosystem.yaml": text}, time.Minute)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
