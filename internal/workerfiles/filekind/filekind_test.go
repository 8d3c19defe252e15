package filekind

import (
	"strings"
	"testing"
)

// TestOf has a row for each kind: names that have it, and similar names that don't.
func TestOf(t *testing.T) {
	tested := Kind(0)
	for _, tt := range []struct {
		kind   Kind
		is, no string
	}{
		{Source, "bot.js BOT.PY a/b.tsx logs/show.ts dist/a.mjs config.js", "a.json a.pyc a.js.map a.js/b js"},
		{Script, "start.sh", "a.ssh"},
		{Manifest, "package.json a/requirements-dev.txt Pipfile pyproject.toml", "requirements.json mypackage.json"},
		{
			Lock, "package-lock.json npm-shrinkwrap.json pnpm-lock.yaml uv.lock bun.lockb",
			"channel-lock.json server-lock.yaml unlock lock.json",
		},
		{Compiled, "a.pyc a.js.map a.d.ts.map a.tsbuildinfo", "world.map"},
		{
			Code, "bot.js start.sh package.json yarn.lock a.pyc",
			"xp.json backup.tar.gz notes.md tsconfig.json channel-lock.json .env",
		},
		{
			Tooling, "README.md tsconfig.build.json pnpm-workspace.yaml constraints.txt .nvmrc a.whl .bash_history",
			"requirements.json constraints.json chat_history .npmrc config.json world.map",
		},
		{
			Log, "bot.log BOT.LOG bot.log.7 bot.log-2031-05-06.gz nohup.out log.txt bot.pid .5f3a-audit.json",
			"mod.log.json catalog blog.txt mod-audit.json logs/a.json",
		},
		{Database, "a.db a.DB3 a.sqlite a.sqlite3 a.duckdb dist/a.db", "a.db-wal a.dbx db a.db.bak a.db/b"},
		{Journal, "a.db-wal a.sqlite3-journal a.duckdb-shm", "a.db trade-journal"},
		{
			Settings, "config.json src/Secrets.py bot-config.yml config.production.json token.txt",
			"config.example.json config config.png tsconfig.json tokens.json config/a.json",
		},
		{SettingsFormat, "a.json a.json5 a.toml a.py", "a.png a.db json"},
		{Secret, ".env a/.npmrc .yarnrc.yml", ".env.local prod.env .envrc"},
		{EnvVariant, ".env.local .env.example.local", ".env .env.example .env.sample .envrc"},
		{Placeholder, "data/.gitkeep .gitignore .keep", ".github .session keep"},
		{Own, "botnode botnode.yaml botnode-data .botnode-files .git", "botnodes.json .gitignore"},
		{
			Local, ".git a/node_modules .venv __pycache__ botnode-releases .botnode-files",
			".yarn .github botnode.yaml botnode-helper.js venv",
		},
		{Dependency, "node_modules/ a/.venv/b a.egg-info/ .yarn/a env/lib/site-packages/a", "node_modules .cache/a"},
		{Foreign, "node_modules/a .venv/ .cache/a coverage/ .data/.git/a", ".data/a .env logs/a coverage.json"},
		{BuildFolder, "dist/ a/build/b.json out/a generated/a", "dist layout/a rebuild/a builds/a"},
		{BuildOutput, "dist/a.js dist/package.json", "a.js dist/a.json dist/a.db"},
		{
			Test, "test/a.js a/tests/b.py src/__tests__/a.ts x.test.js x.spec.ts test_x.py x_test.py conftest.py",
			"contest.js latest.py attestation/x.js contests/x.js commands/test.js testimonials.py latest_news.py",
		},
		{HandEdited, "config.json config-dev.yml .prettierrc i18n/de.json assets/a.png", "configured.json xp.json"},
		{NotState, "bot.js bot.log cache/a.json a.bak", "xp.json config.json .data/a.db"},
		{Disposable, "bot.log a.pyc a.lock dist/a.js", "a.js a.bak a.pem dist/a.db dist/package.json cache/a"},
	} {
		tested |= tt.kind
		for names, want := range map[string]bool{tt.is: true, tt.no: false} {
			for name := range strings.FieldsSeq(names) {
				if Is(name, tt.kind) != want {
					t.Errorf("%s is of the kind of %s: want %t", name, strings.Fields(tt.is)[0], want)
				}
			}
		}
	}
	if all := Disposable<<1 - 1; tested != all {
		t.Errorf("the kinds %b have no row", all&^tested)
	}
	if got := Of("avatars/1.png"); got != 0 {
		t.Errorf("a picture has the kinds %b", got)
	}
}
