//go:build unix

package releases

import (
	"cmp"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/botnode/botnode/fsm"
)

const (
	yarn2Lock = "# generated\n\n__metadata:\n  version: 8\n"
	standard  = "[project]\nname = 'bot'\ndependencies = [\n  \"a>=2; os_name == 'posix'\", # a comment\n  'b',\n]\n"
	ofPoetry  = "[tool.poetry.dependencies]\na = '^2'\n"
)

func managedBy(tool string) string {
	return `{"packageManager":"` + tool + `","dependencies":{"a":"1"}}`
}

// js returns a JavaScript project with empty lock files.
func js(manifest string, locks ...string) files {
	fs := files{"package.json": manifest}
	for _, name := range locks {
		fs[name] = ""
	}
	return fs
}

func utf16(text string) string {
	encoded, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	return encoded
}

// outcome returns the last command of a plan and its notes, or the refusal.
func outcome(pr project) (command, notes string) {
	if pr.command == nil {
		pr.command = []string{"x"}
	}
	p, err := planFor(&pr)
	switch {
	case err != nil:
		return "refused", err.Error()
	case len(p.commands) == 0:
		return "nothing", strings.Join(p.notes, "\n")
	}
	return p.commands[len(p.commands)-1], strings.Join(p.notes, "\n")
}

func TestAProjectGetsItsOwnLockAndTool(t *testing.T) {
	for _, tt := range []struct {
		files               files
		program, want, says string
	}{
		{files: js(`{"type":"module","dependencies":{}}`), want: "nothing"},
		{files: js(`{"workspaces":["a"]}`), want: "npm install", says: "no lock file"},
		{files: js(manifest, "package-lock.json"), want: "npm ci"},
		{files: js(manifest, "pnpm-lock.yaml"), want: "pnpm install --frozen"},
		{files: js(manifest, "yarn.lock"), want: "yarn install --frozen"},
		{files: files{"package.json": manifest, "yarn.lock": yarn2Lock}, want: "yarn install --immutable"},
		{files: js(manifest, "bun.lock"), want: "bun install --frozen"},
		{files: js(manifest, "bun.lockb"), want: "bun install --frozen"},
		{files: js("// for Bun\n"+manifest, "bun.lock"), want: "bun install --frozen"},

		{files: js(managedBy("yarn@1.22.22"), "package-lock.json", "yarn.lock"), want: "yarn install --frozen"},
		{files: js(managedBy("npm@11.0.0"), "package-lock.json", "pnpm-lock.yaml"), want: "npm ci"},
		{files: js(managedBy("yarn@4.1.0")), want: "yarn install --no-immutable", says: "no lock file"},
		{files: js(managedBy("yarn@4.1.0"), "package-lock.json"), want: "refused", says: "only package-lock.json"},
		{files: js(managedBy("other@1")), want: "refused", says: "unknown package manager"},
		{files: js(manifest, "package-lock.json", "bun.lock"), want: "npm ci", says: "not by bun.lock"},
		{files: js(manifest, "package-lock.json", "bun.lock"), program: "bun", want: "bun", says: "not by package-lock"},
		{files: js(utf16(manifest)), want: "refused", says: "UTF-16"},
		{files: js(`{"dependencies":{"a":"1",}}`), want: "refused", says: "valid JSON"},

		{files: files{"uv.lock": "", "requirements.txt": ""}, want: "uv sync", says: "not by requirements.txt"},
		{files: files{"requirements.txt": "", "package.json": `{"devDependencies":{"a":"1"}}`}, want: pipInstall},
		{files: files{"Requirements.txt": ""}, want: pipInstall + " -r Requirements.txt"},
		{files: files{"requirements.txt": "", "poetry.lock": ""}, want: pipInstall, says: "not by poetry.lock"},
		{files: files{"requirements.txt": "", "poetry.lock": ""}, program: "poetry", want: "poetry", says: "not by"},
		{files: files{"pyproject.toml": standard, "poetry.lock": ""}, want: "poetry install --no-interaction --no-root"},
		{files: files{"pyproject.toml": ofPoetry}, want: "poetry install", says: "no lock file"},
		{files: files{"pyproject.toml": standard, "pdm.lock": ""}, want: "pdm sync --no-self"},
		{files: files{"Pipfile": "", "Pipfile.lock": ""}, want: "pipenv sync"},
		{files: files{"Pipfile": ""}, want: "pipenv install", says: "no lock file"},
		{
			files: files{"pyproject.toml": standard},
			want:  pipInstall + ` -- 'a>=2; os_name == '\''posix'\''' b`, says: "no lock file",
		},
		{
			files: files{"pyproject.toml": standard + "[project.scripts]\nbot = 'bot:main'"},
			want:  pipInstall + " -e .", says: "no lock file",
		},
		{files: files{"pyproject.toml": "[tool.ruff]"}, want: "nothing", says: "lists no dependencies"},
		{files: files{"pyproject.toml": "\n[project"}, want: "refused", says: "line 2"},
	} {
		for way, save := range waysToSave {
			saved := maps.Clone(tt.files)
			for name, text := range saved {
				saved[name] = save(text)
			}
			got, says := outcome(project{files: saved.set(), command: []string{cmp.Or(tt.program, "x")}})
			if !strings.HasPrefix(got, tt.want) || !strings.Contains(says, tt.says) || (says == "") != (tt.says == "") {
				t.Errorf("%q, %s: %q and %q, want %q and %q", tt.files, way, got, says, tt.want, tt.says)
			}
		}
	}
}

var waysToSave = map[string]func(string) string{
	"plain": func(text string) string { return text },
	"BOM":   func(text string) string { return "\uFEFF" + text },
	"CR LF": func(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") },
}

func TestAListOfRequirementsMayBeUTF16(t *testing.T) {
	set := files{"requirements.txt": utf16("-r base.txt\r\n"), "base.txt": "a"}.set()
	if inputsOf(set, "").Get("base.txt") == nil {
		t.Error("a change of base.txt wouldn't be installed")
	}
}

func TestABuildGetsTheDevDependencies(t *testing.T) {
	for want, pr := range map[string]project{
		"--include=dev":          {files: js(manifest, "package-lock.json").set()},
		"--prod=false":           {files: js(manifest, "pnpm-lock.yaml").set()},
		"--production=false":     {files: js(manifest, "yarn.lock").set()},
		"unset NODE_ENV; npm ci": {files: js(manifest).set(), install: "npm ci"},
	} {
		pr.production = true
		without, _ := outcome(pr)
		pr.build = "tsc"
		if with, _ := outcome(pr); !strings.HasSuffix(with, want) || strings.HasSuffix(without, want) {
			t.Errorf("%q with a build, %q without; want %q only with it", with, without, want)
		}
	}
}

func TestAPythonProjectGetsItsToolsOnlyForABuildWithThem(t *testing.T) {
	set := files{"requirements.txt": "", "package.json": `{"devDependencies":{"sass":"1"}}`}.set()
	for build, want := range map[string]string{"pybabel compile": pipInstall, "sass a b": "npm", "npm run css": "npm"} {
		if got, _ := outcome(project{files: set, build: build}); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q", build, got)
		}
	}
}

func TestAMissingProgramGetsTrueAdvice(t *testing.T) {
	const listed = `{"devDependencies":{"typescript":"5"}}`
	b := newBed(t)
	b.tool("npm", "")
	b.tool("yarn", "echo 1.22.19")
	for _, tool := range []string{"tsc", "bun"} { // the machine may have them
		b.tool(tool, "echo 'npm warn old' >&2; echo 'sh: 1: "+tool+": not found' >&2; exit 127")
	}
	for want, tt := range map[string]struct {
		files files
		info  fsm.ReleaseInfo
	}{
		"doesn't list typescript":       {js(manifest), fsm.ReleaseInfo{Build: "tsc"}},
		"--install hasn't installed it": {js(listed), fsm.ReleaseInfo{Install: "true", Build: "tsc\r"}},
		"bun.lock asks for bun":         {js(manifest, "bun.lock"), plain},
		"the release has no such file":  {bot, fsm.ReleaseInfo{Build: "./build.sh"}},
		"the node has Yarn 1":           {files{"package.json": manifest, "yarn.lock": yarn2Lock}, plain},
		"(CR LF)":                       {files{"build": "#!/bin/sh\r\ntrue\r\n"}, fsm.ReleaseInfo{Build: "./build"}},
	} {
		why := b.await(b.send(tt.files, tt.info), fsm.InstallFailed).Why
		if !strings.Contains(why, want) || strings.Contains(why, needsProgram) {
			t.Errorf("%q, want %q", why, want)
		}
	}
}

func TestTheCommandFindsItsVirtualEnvironment(t *testing.T) {
	const createsVenv = `test $1 = -m || exit 0; mkdir -p .venv/bin; echo $0 >.venv/pyvenv.cfg
		printf '#!/bin/sh\n' >.venv/bin/python; chmod +x .venv/bin/python`
	for command, dir := range map[string]string{
		"venv/bin/python bot.py":     "venv",
		"./.venv/bin/python bot.py":  ".venv",
		"HOME/env/bin/python bot.py": "env",
		"tools/py/bin/python3 -m b":  "tools/py",
		"sh start.sh":                "bot-env",
	} {
		t.Run(dir, func(t *testing.T) {
			b := newBed(t)
			b.tool("python3", createsVenv)
			b.tool("python", createsVenv)
			b.write(b.home, dir+"/pyvenv.cfg", "the node's")
			b.command = strings.Fields(strings.Replace(command, "HOME", b.home, 1))
			b.restart()
			fs := files{"start.sh": ". bot-env/bin/activate\npython bot.py"}
			b.expect(b.deploy(fs, plain), files{dir + "/pyvenv.cfg": "the node's"})

			fs["requirements.txt"] = ""
			for range 2 { // the second release reuses the dependencies
				if got := read(b.deploy(fs, plain), dir+"/pyvenv.cfg"); filepath.Dir(got) != b.home+"/bin" {
					t.Errorf("the virtual environment is %q", got)
				}
			}
		})
	}
}
