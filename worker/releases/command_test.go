//go:build unix

package releases

import (
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
)

func running(command string) fsm.ReleaseInfo {
	return fsm.ReleaseInfo{Command: strings.Fields(command)}
}

func TestAReleaseIsInstalledAndStartedByItsCommand(t *testing.T) {
	b := newBed(t)
	b.tool("yarn", "echo yarn >tool")
	b.tool("npm", "echo npm >tool")
	const createsVenv = `test $1 = -m || exit 0; mkdir -p .venv/bin; echo own >.venv/pyvenv.cfg
		printf '#!/bin/sh\n' >.venv/bin/python; chmod +x .venv/bin/python`
	b.tool("python3", createsVenv)
	b.tool("python", createsVenv)

	locks := js(manifest, "package-lock.json", "yarn.lock")
	at := b.place(b.send(locks, running(b.home+"/bin/yarn start")))
	if !slices.Equal(at.Command, []string{b.home + "/bin/yarn", "start"}) {
		t.Errorf("the command is %q", at.Command)
	}
	b.expect(at.Dir, files{"tool": "yarn"})
	if at = b.place(b.send(locks, plain)); at.Command != nil {
		t.Errorf("a release without a command has %q", at.Command)
	}
	b.expect(at.Dir, files{"tool": "npm"})

	python := files{"requirements.txt": "", "bot.py": ""}
	b.expect(b.deploy(python, running("env/bin/python bot.py")), files{"env/pyvenv.cfg": "own"})
}

func TestACommandThatCannotStartFailsTheInstall(t *testing.T) {
	b := newBed(t)
	b.tool("python3", "")
	b.write(b.home, "old.js", "the home's code")
	b.write(b.home, "tool", "a file that each start moves into the release")
	for command, missing := range map[string]string{
		"node main.js":                      "",
		"node dist/built.js":                "",
		"node " + b.home + "/main.js":       "",
		"node -r package/register.js main":  "",
		"node main.js --out log.js":         "",
		"node part{part}.js":                "",
		"node data/replicated.js":           "",
		"./start":                           "",
		"./tool":                            "",
		"node old.js":                       "old.js",
		"node --enable-source-maps gone.js": "gone.js",
		"python3 -u gone.py":                "gone.py",
		"sh gone.sh now":                    "gone.sh",
		"./gone":                            "./gone",
		"PASSWORD_OF=mine node main.js":     "PASSWORD_OF",
	} {
		info := running(command)
		info.Build = "mkdir dist; touch dist/built.js"
		number := b.send(files{"main.js": "", "start": "#!/bin/sh\n"}, info)
		if missing == "" {
			b.await(number, fsm.InstallDone)
			continue
		}
		if got := b.await(number, fsm.InstallFailed); !strings.Contains(got.Output, missing) || got.Why != errCommand.Error() {
			t.Errorf("%s: %+v", command, got)
		}
	}
}

func TestAProgramForAnotherSystemFailsTheInstall(t *testing.T) {
	b := newBed(t)
	got := b.await(b.send(files{"bot": "MZ\x90\x00"}, running("./bot")), fsm.InstallFailed)
	if !strings.Contains(got.Why, "compiled for Windows") || !strings.Contains(got.Why, "go build`") {
		t.Errorf("%+v", got)
	}
}
