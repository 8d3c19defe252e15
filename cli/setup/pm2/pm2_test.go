package pm2

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const token = "M12345678901234567890123.Secret.123456789012345678901234567"

type files = map[string]string

// read returns the apps of a folder's file, and whether that has been run.
func read(t *testing.T, all files, limit time.Duration) (apps []*App, hasRun bool, err error) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range all {
		path := filepath.Join(dir, name)
		_ = os.MkdirAll(filepath.Dir(path), 0o700)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r := Reader{Dir: dir, Name: FindFile(dir), Limit: limit, BeforeRun: func() { hasRun = true }}
	apps, err = r.Apps(t.Context())
	return apps, hasRun, err
}

func readOne(t *testing.T, name, text string) *App {
	t.Helper()
	apps, _, err := read(t, files{name: text, "start": "", "bin/bot": ""}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	return apps[0]
}

func needNode(t *testing.T) {
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("there is no Node.js")
	}
}

func commandOf(a *App) string {
	if a.NoCommand != nil {
		return a.NoCommand.Error()
	}
	return strings.Join(a.Command, "|")
}

const (
	app     = `{"name": "bot", "script": "bot.js", "env": {"A": "é // x"}}`
	wantApp = "bot node|bot.js map[A:é // x]"
)

func TestDataNeedsNoNode(t *testing.T) {
	t.Setenv("PATH", "")
	utf16 := "\xff\xfe"
	for _, c := range app {
		utf16 += string([]byte{byte(c), 0})
	}
	for name, all := range map[string]files{
		"a list":         {"ecosystem.json": `{"apps": [` + app + `]}`},
		"an object":      {"ecosystem.config.json": `{"apps": ` + app + `}`},
		"only the app":   {"ecosystem.json": app},
		"only the list":  {"ecosystem.json": "[" + app + "]"},
		"the key pm2":    {"ecosystem.json": `{"pm2": [` + app + `]}`},
		"from Notepad":   {"ecosystem.json": "\ufeff// note\r\n{\"apps\": [ /* one */\r\n" + app + ",\r\n],}\r\n\r\n"},
		"a last comment": {"ecosystem.json": app + " // end"},
		"UTF-16":         {"ecosystem.json": utf16},
		"YAML":           {"ecosystem.yml": "apps:\r\n  - script: ./bot.js\r\n    env:\r\n      A: é // x\r\n"},
	} {
		apps, hasRun, err := read(t, all, time.Minute)
		if err != nil || hasRun || len(apps) != 1 {
			t.Errorf("%s: %d apps, run: %v, %v", name, len(apps), hasRun, err)
		} else if got := fmt.Sprint(apps[0].Name, " ", commandOf(apps[0]), " ", apps[0].Env); got != wantApp {
			t.Errorf("%s: %s", name, got)
		}
	}
	_, _, err := read(t, files{"ecosystem.config.js": ""}, time.Minute)
	if !strings.Contains(fmt.Sprint(err), "only Node.js can") {
		t.Error(err)
	}
}

func TestCode(t *testing.T) {
	needNode(t)
	const js, exports, esm = "ecosystem.config.js", "module.exports = {apps: [" + app + "]};", `{"type": "module"}`
	for name, tt := range map[string]struct {
		files files
		want  string
	}{
		"CommonJS":       {files{js: "\ufeff" + exports}, wantApp},
		"a .cjs for ESM": {files{"ecosystem.config.cjs": exports, js: exports, "package.json": esm}, wantApp},
		"a module":       {files{js: "export default {apps: [" + app + "]}", "package.json": esm}, wantApp},
		"a named export": {files{"ecosystem.config.mjs": "export const apps = [" + app + "]"}, wantApp},
		"a loose JSON": {files{"ecosystem.json": "{apps: [{script: 'bot.js', env: {A: 'é // x'}}]} // end"},
			wantApp},
		"prints, and waits": {files{js: "process.stdout.write('{secret'); setInterval(() => {}, 9);" + exports},
			wantApp},
		"throws":         {files{js: "\nthrow new TypeError('secret')"}, "it throws TypeError in line 2;"},
		"a syntax error": {files{js: "\n\nmodule.exports = {A: 'secret' B}"}, "it throws SyntaxError in line 3;"},
		"a broken JSON": {files{"ecosystem.json": "{\n\"A\": \"secret\" \"B\": 1}"},
			"it isn't valid JSON in line 2"},
		"no dotenv": {files{js: "require('no-dotenv').config()"}, "it needs no-dotenv, which isn't installed"},
		"exits": {files{js: "console.error('secret'); process.exit(3)"},
			"it ends Node.js early, with exit status 3"},
		"no app": {files{js: "module.exports = {deploy: {}}"}, "it has no app with a script"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			apps, hasRun, err := read(t, tt.files, time.Minute)
			got := fmt.Sprint(err)
			if err == nil {
				got = fmt.Sprint(apps[0].Name, " ", commandOf(apps[0]), " ", apps[0].Env)
			}
			if !strings.HasPrefix(got, tt.want) || strings.Contains(got, "secret") || !hasRun {
				t.Errorf("got %s, want %s; announced: %v", got, tt.want, hasRun)
			}
		})
	}
}

func TestAFileThatHangs(t *testing.T) {
	needNode(t)
	_, _, err := read(t, files{"ecosystem.config.js": "for (;;) {}"}, 200*time.Millisecond)
	if fmt.Sprint(err) != "it hasn't finished within 200ms" {
		t.Error(err)
	}
}

func TestTheCommandOfAFile(t *testing.T) {
	for _, tt := range []struct{ keys, want string }{
		{`"script": "npm", "args": "start"`, "npm|start"},
		{`"cmd": "./src/bot.mjs", "args": "-a 'b c' --d=\"e f\""`, `node|src/bot.mjs|-a|b c|--d="e f"`},
		{`"script": "bot.js", "args": ["--n", 2], "node_args": "-r dotenv/config"`,
			"node|-r|dotenv/config|bot.js|--n|2"},
		{`"script": "bot.ts", "interpreter": "node@20", "interpreterArgs": ["-x"]`, "node|-x|bot.ts"},
		{`"script": "bot.ts", "interpreter": "./node_modules/.bin/tsx"`, "./node_modules/.bin/tsx|bot.ts"},
		{`"script": "src\\bot.js"`, "node|src/bot.js"},
		{`"script": "."`, "node|."},
		{`"script": "bin/bot"`, "node|bin/bot"},
		{`"script": "start", "interpreter": "none"`, "./start"},
		{`"script": "run.sh"`, "bash|run.sh"},
		{`"script": "bot.py"`, "python3|bot.py"},
		{`"script": "bot.py", "interpreter": "venv/bin/python", "interpreter_args": "-u"`, "python3|-u|bot.py"},
		{`"script": "bot.py", "interpreter": ".venv\\Scripts\\python.exe"`, "python3|bot.py"},
		{`"script": "/srv/b/bot.py", "interpreter": "/srv/env/bin/python3.12", "cwd": "/srv/b/"`, "python3.12|bot.py"},
		{`"script": "./.venv/bin/python", "args": "-m bot"`, "python3|-m|bot"},
		{`"script": "venv/bin/redbot", "args": "main", "interpreter": "none"`, "redbot|main"},
		{`"script": "bot.js", "cwd": "/srv/b", "args": "/srv/b/a.json /srv/bb"`, "node|bot.js|./a.json|/srv/bb"},
		{`"script": "bot.js", "cwd": "./my bot", "args": ["it's"]`, `sh|-c|cd 'my bot' && exec node bot.js 'it'\''s'`},
		{`"script": "A=1 yarn start", "args": "ignored"`, "yarn|start"},
		{`"script": "npm run build && npm start"`, "bash|-c|npm run build && npm start"},
		{`"script": "KEY=$(cat key) node bot.js"`, "its command line sets a variable, which may be a secret"},
		{`"script": "bot.js", "args": "--token=` + token + `"`,
			"its command has a Discord token, which belongs in a variable"},
		{`"script": "bot.js", "args": "-k abcdef", "env": {"K": "abcdef"}`,
			"its command has the value of K, which may be a secret"},
		{`"script": "bot.js", "args": "production", "env": {"NODE_ENV": "production"}`, "node|bot.js|production"},
		{`"script": "/home/me/bot.js"`, "its script is outside of the bot's folder"},
		{`"script": "/opt/other/run"`, "its program is outside of the bot's folder"},
		{`"script": "bot.js", "cwd": "../other"`, "its cwd is outside of the bot's folder"},
	} {
		if got := commandOf(readOne(t, "ecosystem.json", "{"+tt.keys+"}")); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.keys, got, tt.want)
		}
	}
}

func hasRemarks(t *testing.T, a *App, want ...string) {
	t.Helper()
	all := strings.Join(a.Remarks, "\n")
	for _, text := range want {
		if !strings.Contains(all, text) {
			t.Errorf("the remarks lack %q:\n%s", text, all)
		}
	}
	if len(a.Remarks) != len(want) || strings.Contains(strings.ToLower(all), "secret") {
		t.Errorf("want %d remarks, without a secret:\n%s", len(want), all)
	}
}

func TestTheVariablesOfAFile(t *testing.T) {
	needNode(t)
	t.Setenv("FROM_SHELL", "secret of the shell")
	t.Setenv("BOTNODE_ADMIN_TOKEN", "secret of botnode")
	a := readOne(t, "ecosystem.config.js", `process.env.LOADED = 'as by dotenv'; process.env.MODE = 'loses';
		module.exports = {deploy: {production: {env: {D: 'd', N: 0}}}, apps: [{
			script: __dirname + '/bot.js', cwd: __dirname, port: 80, maxMemoryRestart: '1G', cron: '0 4 * * *',
			instances: 2, exec_mode: 'fork', watch: false, kill_timeout: 9, error: 'e.log', time: true, vizion: false,
			env: {
				N: 1.5, B: false, O: {a: [1]}, E: '', MODE: 'test', U: process.env.BOTNODE_ADMIN_TOKEN, PATH: '/x',
				KEY: process.env.FROM_SHELL, DB: __dirname + '/data/', URL: 'file://' + __dirname + '/x', 'a secret': 1,
				DISCORD_TOKEN: '`+token+`', AUTH: 'Bot `+token+`',
			},
			env_production: {MODE: 'live'}, env_staging: {MODE: 'staging'},
		}]}`)
	delete(a.Env, "URL") // it has the folder's path
	want := `map[AUTH:Bot ` + token + ` B:false D:d DB:./data/ E: KEY:secret of the shell ` +
		`LOADED:as by dotenv MODE:live ` +
		`N:1.5 O:{"a":[1]} PORT:80] [E KEY LOADED] node|bot.js 1G 0 4 * * * ` + token
	got := fmt.Sprint(a.Env, " ", a.Loaded, " ", commandOf(a), " ", a.MaxMemory, " ", a.Schedule, " ", a.Token)
	if got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
	hasRemarks(t, a, "relative one in DB", "is named in URL", "a variable is left out", "over: instances; ",
		"over: kill_timeout; ", "over: error_file, time; ", "over: env_staging, vizion", "env_production overrides env",
		"has its own: PATH", "this computer: U;")

	a = readOne(t, "ecosystem.config.js",
		`module.exports = {script: 'bot.js', args: process.env.FROM_SHELL, env: {...process.env, A: 'a'}}`)
	got = fmt.Sprint(a.Env, " ", commandOf(a))
	if got != "map[A:a] its command has the value of FROM_SHELL, which may be a secret" {
		t.Error(got)
	}
	hasRemarks(t, a, "all of process.env")
}

func TestWhichTokenCounts(t *testing.T) {
	other := "N" + token[1:]
	for env, want := range map[string]string{
		`"TOKEN": "` + token + `", "DISCORD_TOKEN": "your token"`: token,
		`"A": "` + token + `", "B": "` + other + `"`:              "",
		`"DISCORD_TOKEN": "` + token + `", "B": "` + other + `"`:  token,
	} {
		if got := readOne(t, "ecosystem.json", `{"script": "a.js", "env": {`+env+`}}`).Token; got != want {
			t.Errorf("%s: %q", env, got)
		}
	}
}

func saved(t *testing.T, keys string, instances int) *App {
	t.Helper()
	a, err := ReadSaved(`{"name": "bot", "autorestart": true, "merge_logs": true, "exec_mode": "fork_mode", `+keys+`}`,
		"/home/me/my bot", instances)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestTheCommandOfASavedEntry(t *testing.T) {
	const home = "/home/me/my bot"
	for _, tt := range []struct{ cwd, script, interpreter, args, want string }{
		{home, home + "/src/bot.js", "/home/me/.nvm/versions/node/v20.1.0/bin/node", `["a b"]`, "node|src/bot.js|a b"},
		{home, "/usr/bin/npm", "/usr/bin/node", `["start"]`, "npm|start"},
		{home, "/home/me/.local/share/pnpm/pnpm", "none", `["start"]`, "pnpm|start"},
		{home, "/usr/bin/bash", "none", `["-c", "python bot.py"]`, "python3|bot.py"},
		{home, home + "/venv/bin/python", "none", `["-m", "bot"]`, "python3|-m|bot"},
		{home, home + "/bot.py", home + "/.venv/bin/python3", "null", "python3|bot.py"},
		{"/home/me", home + "/bot.js", "node", "null", "node|bot.js"},
		{"/srv/current", "/srv/current/bot.js", "node", "null", "node|bot.js"},
		{home + "/src", home + "/bot.js", "node", "null", "sh|-c|cd src && exec node ../bot.js"},
	} {
		keys := fmt.Sprintf(`"pm_cwd": %q, "pm_exec_path": %q, "exec_interpreter": %q, "args": %s`,
			tt.cwd, tt.script, tt.interpreter, tt.args)
		if got := commandOf(saved(t, keys, 1)); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", keys, got, tt.want)
		}
	}
}

func TestTheVariablesOfASavedEntry(t *testing.T) {
	env := `"PATH": "/bin", "SSH_CLIENT": "1", "NVM_DIR": "/n", "PM2_HOME": "/p", "unique_id": "1", "bot": "{}",
		"O": {},
		"SSH_KEY": "own", "HISTORY_DAYS": 7, "GITHUB_TOKEN": "secret", "TZ": "UTC", "TOKEN": "` + token + `"`
	a := saved(t, `"pm_cwd": "/home/me/my bot", "pm_exec_path": "/home/me/my bot/a.js", "env": {`+env+`}, `+env+`,
		"max_memory_restart": 314572800, "cron_restart": "0", "watch": ["src"], "restart_time": 3,
		"pm_out_log_path": "/p/logs/bot-out.log", "pm_err_log_path": "/var/log/bot"`, 2)
	want := "map[GITHUB_TOKEN:secret HISTORY_DAYS:7 SSH_KEY:own TOKEN:" + token + " TZ:UTC] 314572800  " + token
	if got := fmt.Sprint(a.Env, " ", a.MaxMemory, " ", a.Schedule, " ", a.Token); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
	hasRemarks(t, a, "over: instances; ", "over: watch; ", "over: error_file; ",
		"bot's: NVM_DIR, PATH, SSH_CLIENT, and")
	if _, err := ReadSaved(`{"env": {"A": "secret"`, "/", 1); err == nil {
		t.Error("half of an entry was taken")
	}
}

func TestCommandsThatCallPM2(t *testing.T) {
	dir := t.TempDir()
	const scripts = `{"scripts": {"start": "node pm2.js", "docker": "tsc && pm2-runtime ecosystem.config.js"}}`
	_ = os.WriteFile(dir+"/package.json", []byte(scripts), 0o600)
	_ = os.WriteFile(dir+"/a.sh", []byte("cd .\nexec pm2-runtime ecosystem.config.js"), 0o600)
	_ = os.WriteFile(dir+"/b.sh", []byte("# for pm2 too\nexec node bot.js"), 0o600)
	for command, want := range map[string]bool{
		"pm2-runtime ecosystem.config.js": true, "npx pm2 start --no-daemon": true, "npm run docker": true,
		"./a.sh":                             true,
		"node_modules/.bin/pm2-runtime a.js": true, "npm start": false, "sh b.sh": false, "": false,
	} {
		if got := IsCalledBy(dir, strings.Fields(command)); got != want {
			t.Errorf("%q: %v", command, got)
		}
	}
}

func TestOtherNamesOfTheFile(t *testing.T) {
	needNode(t)
	for name, text := range (files{"process.json": app, "pm2.json": app, "pm2.config.js": "module.exports = " + app}) {
		if got := commandOf(readOne(t, name, text)); got != "node|bot.js" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestAScheduleWithDayAndWeekdayIsNamed(t *testing.T) {
	for schedule, isCarried := range map[string]bool{
		"0 4 1-7 * 1": false, "0 0 4 */2 * mon": false, "0 4 1-7 * *": true, "0 0 4 * 2 1": true, "@daily": true,
	} {
		a := readOne(t, "ecosystem.json", fmt.Sprintf(`{"script": "bot.js", "cron_restart": %q}`, schedule))
		isNamed := strings.Contains(fmt.Sprint(a.Remarks), schedule)
		if (a.Schedule == schedule) != isCarried || isNamed == isCarried {
			t.Errorf("%s: %q, %q", schedule, a.Schedule, a.Remarks)
		}
	}
}
