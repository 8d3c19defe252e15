//go:build linux

package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// ecosystemFile returns a file whose bot answers with GREETING and the number in its arguments.
func (s *site) ecosystemFile(number int, keys, variables string) string {
	return fmt.Sprintf(`console.log(%[1]q); module.exports = {apps: [{script: 'web.js', env: {OTHER: %[2]q}},
		{name: 'bot', script: 'bot.js', args: '%[3]d', %[4]s, env: {BOT_KEY: %[1]q, GREETING: 'for tests'},
		env_production: {%[5]s}}]}`, s.discord.Token(), s3Secret, number, keys, variables)
}

func (s *site) withEcosystemBot() *site {
	s.withJavaScriptBot().run(0, "rm -r index.js commands config.json")
	must(s.t, os.CopyFS(s.dir, os.DirFS("testdata/ecosystem")))
	return s
}

func TestABotWithOnlyAnEcosystemFile(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withEcosystemBot()
	s.write("ecosystem.config.js", s.ecosystemFile(1, "cron_restart: '0 4 * * *'", "GREETING: '"+greeting+"'"))
	s.on(s.Servers[0], "ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime")
	s.killAtEachStep(s.firstSetup("root@a"))
	s.counts()
	s.run(0, "botnode config get", "CRON_TZ=Asia/Tokyo 0 4 * * *")
}

func TestMoveWithAnEcosystemFile(t *testing.T) {
	needsPM2(t)
	s := newSite(t, 1).withEcosystemBot()
	a := s.Servers[0]
	must(t, os.CopyFS(a.Path("/home/guest/bot"), os.DirFS(s.dir)))
	live := s.ecosystemFile(1, "max_memory_restart: '700M', cron_restart: '0 4 29 2 *', kill_timeout: 99",
		fmt.Sprintf("GREETING: %q, MINE: 1, SIMULATED_API: %q", greeting, "http://laptop:7400/api"))
	must(t, os.WriteFile(a.Path("/home/guest/bot/ecosystem.config.js"), []byte(live), 0o600))
	s.on(a, "cd /home/guest/bot; echo 'setInterval(() => {}, 1000)' >web.js; chown -R guest: .; "+
		"ln -s /opt/node_modules /home/node_modules; ln -sf /usr/share/zoneinfo/Europe/Berlin /etc/localtime")
	s.oldBotAnswers(func() {
		s.as("guest@a", "cd bot && pm2 start ecosystem.config.js --env production >/dev/null && pm2 save")
	})
	s.counted = 0

	// Only pm2's list has the token.
	s.run(1, s.firstSetup("root@a -- node bot.js"), "if it is this bot's, add --from root@a:/home/guest/bot")
	const from = "--from root@a:/home/guest/bot --not-bot a:/home/guest/bot:web root@a"
	s.follow(s.run(1, s.firstSetup(from), "by a schedule", "runs `node bot.js 1`", "store the bot's Discord token"),
		"a")

	// A first start with the laptop's values fails, and the owner sets a variable.
	s.write("ecosystem.config.js", s.ecosystemFile(9, "max_memory_restart: '2G'", "ONLY_HERE: 1"))
	s.run(1, s.firstSetup("root@a"),
		"2. root@a:/home/guest/bot\n       no data\n       the variables that the bot has run with")
	s.run(4, s.firstSetup("--from . --install false root@a"), "running ecosystem.config.js",
		"from bot in ecosystem.config.js: set the variables BOT_KEY, GREETING, ONLY_HERE; worker_max_memory=2GiB")
	s.run(0, "botnode env set MINE=2")

	s.write("ecosystem.config.js", "require('fs').writeFileSync('has-run', '')")
	s.run(0, s.firstSetup("--install true "+from), "the cluster keeps its own MINE", "not carried over: kill_timeout",
		"from bot in pm2's saved list on root@a: set the variables BOT_KEY, GREETING, MINE, SIMULATED_API; ",
		"the login's and not the bot's: ", "SSH_CONNECTION")
	s.counts()
	s.run(0, "botnode config get", "700MiB", "CRON_TZ=Europe/Berlin 0 4 29 2 *")
	variables := s.run(0, "botnode env list --json")
	tokens := s.run(0, "botnode admin-token list")
	if strings.Contains(variables, "ONLY_HERE") || strings.Contains(tokens, "setup-pm2-") {
		t.Error("a variable of the first choice is left, or the token that has set it")
	}

	s.run(0, s.firstSetup("--install true "+from))
	s.run(0, "botnode setup --yes")
	if s.run(0, "botnode env list --json") != variables {
		t.Error("a later run has changed the variables")
	}
	if _, err := os.Stat(filepath.Join(s.dir, "has-run")); err == nil {
		t.Error("the laptop's file was run, although nothing needed it")
	}
	s.on(a, "pgrep -f '[/]web.js'")
	if journal := a.Journal(); strings.Contains(journal, greeting) || strings.Contains(journal, s.discord.Token()) {
		t.Error("the journal has a secret")
	}
}
