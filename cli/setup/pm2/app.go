// Package pm2 (not public API) reads how pm2 runs a program: from an ecosystem file, or from an entry of the list that
// `pm2 save` writes. No error and no remark of this package has the value of a variable.
package pm2

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/internal/input/configfile"
)

// App is a program of pm2, in the terms of a folder that may be moved.
type App struct {
	Name string
	// Command is to be run in the bot's folder. If it is nil, NoCommand says why.
	Command   []string
	NoCommand error

	// Env has the bot's own variables.
	Env map[string]string
	// Loaded names those of Env whose values a file has got from this computer, as from its .env or the shell.
	Loaded []string
	// Token is the Discord token among the variables. It is "" if there is none, or if nothing says which one counts.
	Token string

	// MaxMemory and Schedule are max_memory_restart and cron_restart as pm2 has got them, or "".
	MaxMemory, Schedule string
	// Remarks tell the owner what isn't carried over, or is changed on the way.
	Remarks []string
}

// settings are the keys of an app in a file, or of a saved entry.
type settings map[string]gjson.Result

// aliases has the other names that pm2 accepts for a key. It also accepts each key in camel case.
var aliases = map[string]string{
	"cmd": "script", "command": "script", "exec": "script", "interpreter": "exec_interpreter",
	"interpreter_args": "node_args", "cron": "cron_restart", "user": "uid", "combine_logs": "merge_logs",
	"out": "out_file", "output": "out_file", "out_log": "out_file", "log": "log_file", "pid": "pid_file",
	"error": "error_file", "err": "error_file", "err_file": "error_file", "err_log": "error_file",
}

// settingsOf reads an app of a file.
func settingsOf(app gjson.Result) settings {
	s := settings{}
	for key, value := range app.Map() {
		if !strings.HasPrefix(key, "env_") {
			key = strings.ToLower(capital.ReplaceAllString(key, "${1}_$2"))
		}
		if value.Type != gjson.Null {
			s[cmp.Or(aliases[key], key)] = value
		}
	}
	return s
}

// name returns the app's name, which is that of its script unless it has one.
func (s settings) name() string {
	script := path.Base(slashed(s["script"].Str))
	if strings.Contains(s["script"].Str, " ") { // a command line may have a secret
		script = "unnamed"
	}
	return cmp.Or(s["name"].String(), strings.TrimSuffix(script, path.Ext(script)))
}

// newApp takes what a file and a saved entry have in common. env has the variables that pm2 gives to the program.
func newApp(s settings, at *place, env map[string]string) *App {
	a := &App{Name: s.name(), Env: env, MaxMemory: s["max_memory_restart"].String()}
	if schedule := s["cron_restart"].String(); schedule != "0" && schedule != "false" {
		a.Schedule = schedule
	}
	if NamesDayAndWeekday(a.Schedule) {
		a.Remarks = append(a.Remarks, "not carried over: cron_restart; in pm2, '"+a.Schedule+"' is due when the day "+
			"and the weekday both fit, and in botnode when either does; set worker_restart_at with only one of them")
		a.Schedule = ""
	}
	a.Command, a.NoCommand = at.command(s, a)
	a.movePaths(at)
	a.findToken()
	a.leaveOutUnfit()
	a.Remarks = append(a.Remarks, s.notCarried()...)
	return a
}

// NamesDayAndWeekday reports whether a schedule restricts both. pm2 then reads it otherwise than cron and botnode do.
func NamesDayAndWeekday(schedule string) bool {
	fields := strings.Fields(schedule)
	if len(fields) < 5 {
		return false
	}
	isAny := func(field string) bool { return field == "*" || field == "*/1" || field == "?" }
	return !isAny(fields[len(fields)-3]) && !isAny(fields[len(fields)-1])
}

// TokenIn returns the Discord token that a variable's value is, or "".
func TokenIn(value string) string {
	if token := strings.TrimPrefix(strings.TrimSpace(value), "Bot "); configfile.IsToken(token) {
		return token
	}
	return ""
}

func (a *App) findToken() {
	var tokens []string
	for _, value := range a.Env {
		if token := TokenIn(value); token != "" && !slices.Contains(tokens, token) {
			tokens = append(tokens, token)
		}
	}
	a.Token = TokenIn(a.Env["DISCORD_TOKEN"])
	if len(tokens) == 1 {
		a.Token = tokens[0]
	}
}
