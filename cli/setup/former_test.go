package setup

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
)

const (
	liveToken = "M12345678901234567890123.Secret.123456789012345678901234567"
	testToken = "N12345678901234567890123.Secret.123456789012345678901234567"
)

// preparedRun returns a run in a folder whose .env has the token of a bot for tests.
func preparedRun(t *testing.T, files map[string]string, o Options) (*run, error) {
	files["bot.js"] = ""
	files["web.js"] = ""
	config := t.TempDir()
	given := o.Env
	o.Dir = folderWith(t, files)
	o.Hosts = hostsOf("a")
	o.Out = &strings.Builder{}
	o.BotToken = func() (string, error) { return testToken, nil }
	o.Env = func(name string) (string, bool) {
		if name == "XDG_CONFIG_HOME" {
			return config, true
		}
		if given == nil {
			return "", false
		}
		return given(name)
	}
	r := &run{Options: o, namesCommand: len(o.Command) > 0}
	return r, r.prepare(t.Context())
}

// planOf returns the text of a run's plan for an empty host.
func planOf(r *run) string {
	f := world("", "a")
	f.request.Command = r.Command
	f.namesCommand = r.namesCommand
	f.bot = r.bot
	r.printPlan(makePlan(f))
	return fmt.Sprint(r.Out)
}

func TestAPlanWithAnEcosystemFile(t *testing.T) {
	const bot = `{"script": "bot.js", "max_memory_restart": "500M", "cron_restart": "0 0 4 * * 7", "watch": true,
		"env": {"TOKEN": "` + liveToken + `", "KEY": "secret-value"}}`
	const web = `{"script": "web.js", "env": {"PORT": 80}}`
	const carries = "from bot in ecosystem.json: set the variables KEY, TOKEN; worker_max_memory=500MiB; " +
		"worker_restart_at='CRON_TZ=UTC 0 4 * * 0'"
	ownToken := func(name string) (string, bool) { return map[string]string{"DISCORD_TOKEN": testToken}[name], true }
	for name, tt := range map[string]struct {
		apps, command, token string
		options              Options
		want                 []string
		lacks                string
	}{
		"all from the file": {apps: bot, token: liveToken, lacks: "problem", want: []string{
			"runs `node bot.js`", carries, "the command `node bot.js` is that of bot", "not carried over: watch",
			".env has KEY too", "is deployed as code, and has the Discord token, KEY in clear",
		}},
		"the command line wins": {apps: bot, command: "node web.js", token: liveToken, lacks: "problem",
			want: []string{"runs `node web.js`", carries, "has the command `node bot.js`, but the one after --"}},
		"a token for this command": {apps: bot, options: Options{Env: ownToken}, token: testToken, lacks: "problem"},
		"the app with the token":   {apps: web + "," + bot, token: liveToken, want: []string{carries}, lacks: "PORT"},
		"the app with the command": {apps: web + "," + bot, command: "node web.js", want: []string{"variables PORT"},
			lacks: "KEY"},
		"the named app": {apps: web + "," + bot, options: Options{PM2App: "web"},
			want: []string{"variables PORT"}, lacks: "KEY"},
		"a wrong name": {apps: bot, command: "node bot.js", options: Options{PM2App: "x"}, lacks: "KEY",
			want: []string{"problem: ecosystem.json can't be used: it has bot, and"}},
		"no sign of the bot": {apps: web + `, {"script": "bot.js"}`, lacks: "PORT",
			want: []string{"it has bot, web, and nothing says", "cure: add --pm2-app NAME"}},
		"nothing is wanted": {apps: bot, command: "node bot.js", options: Options{PM2App: noApp}, token: testToken,
			lacks: "ecosystem"},
		"pm2-runtime": {apps: bot, command: "pm2-runtime ecosystem.json", token: testToken, lacks: "KEY"},
		"a useless file": {want: []string{"problem: ecosystem.json can't be used: it has no app", "after --"},
			lacks: "from bot"},
		"a useless file, and a command": {command: "node bot.js", lacks: "problem",
			want: []string{"note: nothing is taken from ecosystem.json, since it has no app"}},
		"a command that can't move": {apps: `{"script": "/srv/bot.js"}`, lacks: "from bot",
			want: []string{"problem: the command of bot in ecosystem.json can't be carried over: " +
				"its script is outside"}},
		"limits that can't be had": {apps: `{"script": "bot.js", "max_memory_restart": 500, "cron": "* * * * * *"}`,
			want:  []string{"not carried over: max_memory_restart; ", "not carried over: cron_restart; "},
			lacks: "from bot"},
	} {
		t.Run(name, func(t *testing.T) {
			tt.options.Command = strings.Fields(tt.command)
			r, err := preparedRun(t, map[string]string{"ecosystem.json": "[" + tt.apps + "]", ".env": "KEY=1\nB=2"},
				tt.options)
			if err != nil {
				t.Fatal(err)
			}
			got := planOf(r)
			lacksOne := slices.ContainsFunc(tt.want, func(text string) bool { return !strings.Contains(got, text) })
			if lacksOne || strings.Contains(got, tt.lacks) || strings.Contains(got, "secret-") ||
				strings.Contains(got, ".Secret.") {
				t.Errorf("want %q, and neither %q nor a secret, in:%s", tt.want, tt.lacks, got)
			}
			if tt.token != "" && r.token != tt.token {
				t.Errorf("the token is %s", r.token)
			}
		})
	}
	if _, err := preparedRun(t, map[string]string{}, Options{}); !strings.Contains(fmt.Sprint(err), "after --") {
		t.Errorf("without a file and a command: %v", err)
	}
}

func TestALaterRunReadsTheFileOnlyBeforeAFirstStart(t *testing.T) {
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("there is no Node.js")
	}
	file := project.New(t.TempDir())
	file.Hosts = hostsOf("a")
	file.Command = botCommand
	saved := file.Save()
	text, err := os.ReadFile(file.Path())
	if err = errors.Join(saved, err); err != nil {
		t.Fatal(err)
	}
	r, err := preparedRun(t, map[string]string{
		project.FileName: string(text),
		"ecosystem.config.js": "require('fs').appendFileSync('runs', 'x'); " +
			"module.exports = {script: 'bot.js', env: {A: 1}}",
	}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	f := world("a", "a")
	f.bot = r.bot
	for _, tt := range []struct {
		served      bool
		runs, steps string
	}{
		{true, "", "backup verify"}, {false, "x", "token pm2 deploy backup verify"},
		{false, "x", "token pm2 deploy backup verify"}, {true, "x", "backup verify"},
	} {
		f.cluster.served = tt.served
		_, err := r.lookAtFormer(t.Context(), f)
		runs, _ := os.ReadFile(filepath.Join(r.Dir, "runs"))
		if steps := describe(makePlan(f)); err != nil || string(runs) != tt.runs || steps != tt.steps {
			t.Errorf("served: %v: the runs are %q, and the steps %s; %v", tt.served, runs, steps, err)
		}
	}
	if !strings.Contains(fmt.Sprint(r.Out),
		"running ecosystem.config.js with this computer's Node.js, for at most 10s") {
		t.Errorf("the run has said: %s", r.Out)
	}
}

func TestTheLaptopsValuesDontGoOverTheServers(t *testing.T) {
	app := &pm2.App{Env: map[string]string{"A": "written", "B": "of .env"}, Loaded: []string{"B", "DISCORD_TOKEN"}}
	rest := withoutLoaded(app)
	if fmt.Sprint(rest.Env) != "map[A:written]" || !strings.HasSuffix(rest.Remarks[0], ": B") || len(app.Env) != 2 {
		t.Errorf("got %v, of %v", rest, app)
	}
}

func TestAServerThatHasOnlyPM2sVariables(t *testing.T) {
	f := world("", "a")
	f.request.From = &Folder{Host: ssh.Host{Name: "a"}, Dir: "/srv/bot"}
	f.bot = &botFolder{dataCopy: dataCopy{source: f.request.From, isSaved: true}}
	f.bot.former = formerOfSaved("folder /srv/bot\nzone Asia/Tokyo\napp bot\n"+
		`entry {"pm_exec_path":"/srv/bot/bot.js","pm_cwd":"/srv/bot","cron_restart":"0 4 * * *","env":{"A":"a"}}`,
		f.request.From.Host)
	p := makePlan(f)
	const want = "from bot in pm2's saved list on a: set the variables A; " +
		"worker_restart_at='CRON_TZ=Asia/Tokyo 0 4 * * *'"
	if len(p.problems) > 0 || !slices.ContainsFunc(p.steps, func(s step) bool { return s.text == want }) {
		t.Errorf("the plan is %v", p)
	}

	f.bot.former = former{}
	f.oldAtFrom.starters = []starter{{list: pm2Daemon, state: stateStopped, name: "bot", folder: "/srv/bot"}}
	if notes := fmt.Sprint(makePlan(f).notes); !strings.Contains(notes, "after `pm2 save` there") {
		t.Errorf("the notes are %s", notes)
	}
}
