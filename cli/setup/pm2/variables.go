package pm2

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/worker/link"
)

// This file says which variables are the bot's own.

// oneOf matches a whole name. A * in names stands for any text.
func oneOf(names string) *regexp.Regexp {
	return regexp.MustCompile("^(" + strings.ReplaceAll(strings.Join(strings.Fields(names), "|"), "*", ".*") + ")$")
}

var (
	// ofMachine matches the variables that are wrong on another machine or for another user, even if a file sets them.
	ofMachine = oneOf(`PATH Path HOME PWD USER LOGNAME SHELL TMPDIR VIRTUAL_ENV* PYTHONHOME`)
	// ofLogin matches what sshd, sudo, systemd, shells, terminals, editors and version managers set.
	ofLogin = oneOf(`_ OLDPWD SHLVL HOSTNAME MAIL LANG LANGUAGE LC_* TERM TERM_PROGRAM* COLORTERM DISPLAY LS_COLORS
		LS_OPTIONS LESS* PAGER EDITOR VISUAL BROWSER HIST(SIZE|FILE|FILESIZE|CONTROL|TIMEFORMAT) PS[1-4] PROMPT_COMMAND
		BASH_* ZSH MANPATH INFOPATH MOTD_SHOWN DEBUGINFOD_* which_declare SSH_AUTH_SOCK SSH_AGENT_PID
		SSH_CLIENT SSH_CONNECTION SSH_TTY SSH_ASKPASS* GPG_TTY SUDO_* XDG_* DBUS_* SYSTEMD_* INVOCATION_ID
		JOURNAL_STREAM MEMORY_PRESSURE_* PIDFILE TMUX* STY WINDOW TERMCAP VSCODE_* GIT_ASKPASS NVM_* FNM_*
		VOLTA_* ASDF_* MISE_* PYENV_* CONDA_* _CE_* PNPM_HOME BUN_INSTALL npm_* NODE INIT_CWD
		RUNNER_* GITHUB_(ACTION|EVENT|RUN|WORKFLOW)*`)
	// ofPM2 matches what pm2 adds. The names in lower case are there if one of its programs has started the app.
	ofPM2 = oneOf(`PM2_* pm_* axm_* NODE_APP_INSTANCE unique_id updateEnv current_conf io namespace version
		node_version km_link vizion_running exit_code restart_time`)
)

// longValue is the length from which two equal texts are taken for the same value, and not for a chance such as "true".
const longValue = 12

// MayBeSecret reports whether botnode would hide a variable's value in the bot's output.
func MayBeSecret(name, value string) bool {
	return len(value) >= redact.Shortest && !redact.IsPlain(name, nil)
}

// textsOf returns the variables of an object as a program gets them. pm2 passes on no null and no object.
func textsOf(env gjson.Result) (texts map[string]string, unset []string) {
	texts = map[string]string{}
	for name, value := range env.Map() {
		switch value.Type {
		case gjson.Null, gjson.JSON:
			unset = append(unset, name)
		case gjson.String:
			texts[name] = value.Str
		default:
			texts[name] = value.Raw
		}
	}
	return texts, unset
}

// takeOut removes the variables whose names match, and returns those names.
func takeOut(env map[string]string, matches func(name string) bool) (names []string) {
	for name := range env {
		if matches(name) {
			names = append(names, name)
			delete(env, name)
		}
	}
	return names
}

// remarkOn adds a remark about some names, if there are any. The format has one %s for them.
func (a *App) remarkOn(names []string, format string) {
	if len(names) > 0 {
		names = slices.Compact(slices.Sorted(slices.Values(names)))
		a.Remarks = append(a.Remarks, fmt.Sprintf(format, strings.Join(names, ", ")))
	}
}

// leaveOutUnfit removes what `botnode env set` would refuse, and what botnode sets itself.
func (a *App) leaveOutUnfit() {
	delete(a.Env, link.EnvToken)
	delete(a.Env, "PYTHONUNBUFFERED")
	for _, name := range slices.Sorted(maps.Keys(a.Env)) {
		if err := fsm.CheckEnvVariable(name, a.Env[name]); err != nil {
			a.Remarks = append(a.Remarks, "a variable is left out: "+err.Error())
			delete(a.Env, name)
		}
	}
}

// movePaths keeps the variables from leading into the old folder, which is on one machine only.
func (a *App) movePaths(at *place) {
	var moved, stuck []string
	for name, value := range a.Env {
		if a.Env[name] = at.moved(value); a.Env[name] != value {
			moved = append(moved, name)
		}
		hasRoot := func(root string) bool { return strings.Contains(slashed(a.Env[name]), root+"/") }
		if slices.ContainsFunc(at.roots, hasRoot) {
			stuck = append(stuck, name)
		}
	}
	a.remarkOn(moved, "the path into the bot's folder becomes a relative one in %s")
	a.remarkOn(stuck, "the folder that the bot leaves is named in %s; `botnode env set` corrects that")
}
