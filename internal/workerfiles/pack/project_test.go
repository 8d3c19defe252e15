//go:build unix

package pack

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/trust"
)

func TestSecrets(t *testing.T) {
	r := packed(t, Options{Replicated: []string{"settings.yml", "auth.json"}, Absent: []string{"auth.json"}, Dir: folder(t,
		".gitignore=*.json\n*.yml\n*.txt\n.npmrc\n/config\ndist\nsrc/*.js\nconfig.py",
		".env", ".env.test", ".npmrc", "auth.json", "config/default.toml", "config.json", "config.py",
		`keys.json=["`+botToken+`"]`, "levels.json", "settings.yml", "config.example.json", "dist/config.js",
		"src/config.ts", "src/config.js", "token.txt="+trust.NewAdminToken("a").Text(),
		"src/bot.cjs=require('../config')\n// require('../keys.json')\nopen('.env')", "cogs/a.py=from config import TOKEN",
	)})
	wantText(t, strings.Join(r.Secrets(), " "), ".env auth.json .npmrc config/default.toml config.json config.py keys.json")
	for _, name := range []string{".env", "keys.json", "auth.json"} {
		wantText(t, r.ReaderOf(name), "")
	}
	wantText(t, r.ReaderOf("config.json"), "src/bot.cjs")
	wantText(t, r.ReaderOf("config.py"), "cogs/a.py")
}

func TestReaderOfDotEnv(t *testing.T) {
	for file, want := range map[string]string{
		"bot.js=require('dotenv').config()":                           "bot.js",
		"bot.py=from dotenv import load_dotenv":                       "bot.py",
		`package.json={"scripts":{"start":"node --env-file=.env ."}}`: "package.json",
		"bot.js=// require('dotenv')":                                 "",
		".yarn/releases/yarn.cjs=dotenv":                              "",
		"README.md=dotenv":                                            "",
	} {
		wantText(t, packed(t, Options{Dir: folder(t, ".env", file)}).ReaderOf(".env"), want)
	}
}

func TestMissed(t *testing.T) {
	r := packed(t, Options{Dir: folder(t, ".gitignore=config.json\ndist\nkeys.py\nwords.txt",
		".env", "bot.js", "src/config.json", "dist/a.js", "cogs/keys.py", "words.txt")})
	const app = "/srv/app/botnode-releases/node-joe/1-00000000000000ab/app/"
	for output, want := range map[string]string{
		"Error: Cannot find module '../config'":                                "src/config.json",
		"Error: Cannot find module '" + app + "dist/a.js' imported from":       "dist",
		"ModuleNotFoundError: No module named 'cogs.keys'":                     "cogs/keys.py",
		"Error: ENOENT: no such file or directory, open './words.txt'":         "words.txt",
		"FileNotFoundError: [Errno 2] No such file or directory: 'words.txt'":  "words.txt",
		"exit status 9: node: .env: not found":                                 ".env",
		"Error: Cannot find module 'discord.js' | sh: tsc: not found | 'dist'": "",
	} {
		got, _ := r.Missed(output)
		wantText(t, got, want)
	}
}

// savedAs returns a text as editors and shells save it.
func savedAs(text string) []string {
	crlf := strings.ReplaceAll(text, ", ", ",\r\n\t")
	utf16 := "\xff\xfe" + strings.Join(strings.Split(crlf, ""), "\x00") + "\x00"
	return []string{text, "\ufeff" + crlf, utf16, "// for Bun\n" + text}
}

func TestBuild(t *testing.T) {
	const tsc = `"scripts": {"build": "tsc", `
	for _, tt := range []struct {
		manifest string
		files    []string
		want     string
	}{
		{`"scripts": {"start": "node dist/a.js"}`, nil, ""},
		{tsc + `"start": "node ./dist/a.js"}`, nil, "tsc dist"},
		{tsc + `"start": "node dist/a.js"}`, []string{"dist/a.js"}, "tsc"},
		{tsc + `"start": "tsx src/a.ts"}, "main": "dist/a.js"`, nil, "tsc"},
		{tsc + `"start": "npm run build && node dist/a.js"}`, nil, "tsc"},
		{tsc + `"postinstall": "npm run build"}`, nil, ""},
		{tsc + `"a": ""}`, []string{"tsconfig.json={// \"outDir\": \"a\"\n\"outDir\": \"./js/\"}"}, "tsc js"},
		{tsc + `"a": ""}`, []string{".gitignore=dist", "web/dist/a"}, "tsc web/dist"},
	} {
		for _, text := range savedAs("{" + tt.manifest + "}") {
			b := packed(t, Options{Dir: folder(t, append(tt.files, "package.json="+text)...)}).Build(nil, "npm")
			_, script, _ := strings.Cut(strings.Join(b.Reasons, ""), "`")
			wantText(t, strings.TrimSpace(strings.TrimSuffix(script, "`")+" "+strings.Join(b.Lacks, " ")), tt.want)
		}
	}
}

func TestMemberOfAWorkspace(t *testing.T) {
	const (
		npm     = "package.json=\ufeff" + `{"workspaces": ["./apps/*", "!apps/old"]}`
		public  = `apps/bot/package.json={"main": "a.js", "dependencies": {"discord.js": "14"}}`
		sibling = `apps/db/package.json={"name": "db"}`
		uv      = "pyproject.toml=[tool.uv.workspace]\r\nmembers = [\r\n  'apps/*',\r\n]\r\n"
	)
	for name, tt := range map[string]struct {
		files []string
		want  string
	}{
		"the root's lock": {[]string{npm, public, "package-lock.json"}, "needs its package-lock.json"},
		"what to type":    {[]string{npm, public, "yarn.lock"}, "`botnode deploy ../..`, and"},
		"a build": {
			[]string{npm, `apps/bot/package.json={"scripts": {"build": "tsc"}, "dependencies": {"a": "1"}}`, "yarn.lock"},
			`../.. --build '(cd "apps/bot" && yarn run build)'`,
		},
		"a sibling":      {[]string{npm, sibling, `apps/bot/package.json={"dependencies": {"db": "*"}}`}, "its package db"},
		"Yarn's form":    {[]string{`package.json={"workspaces": {"packages": ["apps/bot"]}}`, public, "yarn.lock"}, `bot" && node a.js`},
		"pnpm":           {[]string{"pnpm-workspace.yaml=packages:\n- '**'", public, "pnpm-lock.yaml"}, "its pnpm-lock"},
		"a path":         {[]string{`apps/bot/package.json={"dependencies": {"db": "file:../db"}}`}, "db is outside"},
		"uv":             {[]string{uv, "apps/bot/pyproject.toml"}, "--all-packages"},
		"excluded by uv": {[]string{uv + `exclude = ["apps/bot"]`, "apps/bot/pyproject.toml"}, ""},
		"uv's export":    {[]string{uv, "apps/bot/pyproject.toml", "apps/bot/requirements.txt"}, ""},
		"no lock at all": {[]string{npm, public, sibling}, ""},
		"its own lock":   {[]string{npm, public, "package-lock.json", "apps/bot/package-lock.json"}, ""},
		"no member":      {[]string{`package.json={"workspaces": ["*"]}`, public, "package-lock.json"}, ""},
		"a repository":   {[]string{npm, public, "package-lock.json", "apps/bot/.git"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			root, err := filepath.EvalSymlinks(folder(t, tt.files...))
			must(t, err)
			t.Chdir(root + "/apps/bot")
			err = packed(t, Options{Dir: "."}).CheckWorkspace()
			if err == nil {
				wantText(t, "", tt.want)
			} else if text := err.Error() + errs.Hint(err); tt.want == "" || !strings.Contains(text, tt.want) {
				t.Errorf("%s, want %q", text, tt.want)
			}
		})
	}
}

func TestWhatARunningBotHasCreatedIsNotSent(t *testing.T) {
	const release = releasesDir + "/node-joe/1-00000000000000ab/"
	const app = release + "app/"
	dir := folder(t, "bot.js", "db/.gitkeep", app+"words.json", app+"db/new.db", app+"db/new.db-wal", app+"cards/a.png",
		release+`moved.json={"moved": ["words.json"]}`)
	for _, name := range []string{"words.json", "db/new.db", "db/new.db-wal", "cards"} {
		way := strings.Repeat("../", strings.Count(name, "/")) + app + name
		must(t, os.Symlink(way, filepath.Join(dir, name)))
	}
	wantText(t, names(packed(t, Options{Dir: dir}).Set), "bot.js db/.gitkeep words.json")
}

func TestInANodesWorkingDirectory(t *testing.T) {
	const app = "botnode-releases/node-joe/1-00000000000000ab/app/"
	dir := folder(t, ".gitignore=logs/", "bot.js", "old.json", "cards/a.png", "cogs/a.py", "cogs/1.json", app+"words.json=hi", app+"images/a.png",
		app+"images/new.png", app+"levels.json", app+"logs/a", app+"config.json",
		`botnode-releases/node-joe/written.json={"old.json": {}, "cards": {}, "images/new.png": {}, "config.json": {}}`)
	for _, name := range []string{"words.json", "images", "levels.json", "logs", "config.json", "deleted"} {
		must(t, os.Symlink(app+name, filepath.Join(dir, name)))
	}
	r := packed(t, Options{Dir: dir, StateFiles: []string{"levels.json", "cogs"}})
	wantText(t, names(r.Set), "bot.js cogs/a.py images/a.png words.json")
	wantText(t, r.text("words.json"), "hi\n")
	wantText(t, strings.Join(r.Secrets(), " "), "")

	elsewhere := packed(t, Options{Dir: folder(t, "levels.json"), StateFiles: []string{"levels.json"}})
	wantText(t, names(elsewhere.Set), "levels.json")
}
