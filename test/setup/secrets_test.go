//go:build linux

package setup

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

// prints has the bot print its greeting, the SHA-256 of its .env, and DB_NAME, and waits for that line in the logs.
func (s *site) prints(want string) {
	s.t.Helper()
	s.run(0, "botnode wait --for worker --timeout 3m")
	_, err := s.discord.Say(sim.Say{Guild: s.discord.GuildIDs()[0], Content: "!print"})
	must(s.t, err)
	s.run(0, "until botnode logs -n 1 | grep -F '"+want+"'; do sleep 0.2; done")
}

func TestTheBotReadsItsOwnEnvFile(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	write := func(token, name string) (sum string) {
		text := "\ufeff# f\xfcr den Bot\r\nDISCORD_TOKEN=" + token + "\rGREETING=\"" + greeting + "\"\r\n" +
			"COLOR=#5865F2\nDB_NAME=" + name
		s.write(".env", text)
		return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
	}
	sum := write(s.discord.Token(), "discord")
	s.run(0, s.firstSetup("root@a"+python), "send .env as secrets", "the bot has to read .env itself")
	s.prints("[hidden] " + sum + " [hidden]")
	s.run(0, "botnode logs; botnode env plain DB_NAME", "`botnode env plain NAME`")
	s.prints("[hidden] " + sum + " discord")
	if out := s.run(0, "botnode logs"); strings.Count(out, "starting the bot") != 1 {
		t.Error("the bot was restarted")
	}

	// The file's token is only a sign of which bot it is.
	sum = write(s.discord.Token()+"8", "second")
	s.run(0, "botnode files put .env --yes", "DISCORD_TOKEN in .env isn't the token", "saved a backup")
	s.prints(sum + " second")
	s.run(0, "echo "+s.discord.Token()+" | botnode bot-token set")

	s.run(0, "botnode env set DB_NAME=variable --now", "another value for DB_NAME")
	sum = write(s.discord.Token(), "third")
	s.run(1, "botnode files put .env --yes", "`botnode env unset DB_NAME`")
	s.prints(sum + " variable")
	s.run(0, "botnode env unset DB_NAME --now")
	s.prints(sum + " third")
	s.counts()
	if journal := s.Servers[0].Journal(); strings.Contains(journal, greeting) || !strings.Contains(journal, sum) {
		t.Error("the node's log has a value of .env, or lacks the bot's lines")
	}
}

func TestABotThatDoesNotReadItsEnvFile(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	s.run(0, `sed -i 's/^load_env_file()$/os.environ["GREETING"]/' bot.py`)
	out := s.run(5, s.firstSetup("root@a"+python), "KeyError")
	if _, after, _ := strings.Cut(out, "release 1 is starting"); !strings.Contains(after, "`botnode env import .env`") {
		t.Error("the failure has no cure")
	}
	s.run(0, "botnode env import .env; botnode setup --yes")
	s.counts()
}
