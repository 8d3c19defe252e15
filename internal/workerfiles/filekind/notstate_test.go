package filekind

import (
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// insideTheFolder says whether paths in the bot's folder may be state.
var insideTheFolder = map[string]bool{
	"xp.json": true, "data/bot.db": true, "data/bot.db-wal": true, ".data/sqlite.db": true, "config.json": true,
	"requirements.json": true, "mod.log.json": true, "world.map": true, "saves.zip": true, "tmp": true,
	"catalogs/a.json": true, "dist/bot.db": true, "123.json": true,
	"channel-lock.json": true, "mod-audit.json": true, "botnodes.json": true,

	"bot.js": false, "cogs/a.py": false, "start.sh": false, "a.node": false, "a.so": false, "dist/a.js.map": false,
	"package.json": false, "package-lock.json": false, "requirements-dev.txt": false, "Pipfile": false,
	"bot.log": false, "BOT.LOG": false, "bot.log.7": false, "bot.log-2031-05-06.gz": false, "nohup.out": false,
	"bot.pid": false, "xp.json.tmp": false, "xp.tmp.4711": false, "cache.json": false, "bot.db-shm": false,
	".env": false, ".env.local": false, "README.md": false, "xp.json~": false, ".botnode-files": false,
	"logs/a.json": false, "a/cache/b/c.json": false, ".git/HEAD": false, "botnode-aside/a.db": false,
	"node_modules/a/a.db": false, "env/lib/site-packages/a.json": false, "bot.egg-info/a": false,
	".5f3a-audit.json": false, "botnode.yaml": false, "bun.lockb": false, "tsconfig.json": false,
}

// outsideTheFolder has absolute paths, which only the add-ons see.
var outsideTheFolder = map[string]bool{
	"/srv/xp.json": true, "/tmp/xp.json": true, "/home/ann/.config/bot/xp.json": true, "/dev/shm/xp.json": true,

	"/srv/bot.log": false, "/tmp/tsx-1000/a": false, "/opt/node_modules/a/a.json": false,
	"/proc/self/status": false, "/dev/null": false, "/dev/urandom": false, "/dev/stdout": false,
}

// TestMayBeState checks that this package and both add-ons read notstate.txt in the same way.
func TestMayBeState(t *testing.T) {
	for name, want := range insideTheFolder {
		if got := !Is(name, NotState); got != want {
			t.Errorf("%q may be state: %v", name, got)
		}
		if want && Is(name, Disposable) {
			t.Errorf("%q may be state, but is disposable", name)
		}
	}

	addons, err := filepath.Abs("../../../worker/addon")
	if err != nil {
		t.Fatal(err)
	}
	all := maps.Clone(insideTheFolder)
	maps.Copy(all, outsideTheFolder)
	names := slices.Sorted(maps.Keys(all))
	// Each script prints those of its arguments that may be state.
	for program, args := range map[string][]string{
		"node": {"-e", `const [addons, ...names] = process.argv.slice(1);
const { mayBeState } = require(addons + '/discordjs/statefiles.cjs');
console.log(names.filter((name) => mayBeState(require('node:path').resolve(name))).join(' '));`},
		"python3": {"-B", "-c", `import os, sys
sys.path.insert(0, sys.argv[1] + "/discordpy")
from botnode_addon.statefiles import may_be_state
print(*(name for name in sys.argv[2:] if may_be_state(os.path.abspath(name))))`},
	} {
		t.Run(program, func(t *testing.T) {
			if _, err := exec.LookPath(program); err != nil {
				t.Skipf("the add-on's interpreter must be in PATH: %v", err)
			}
			cmd := exec.CommandContext(t.Context(), program, slices.Concat(args, []string{addons}, names)...)
			cmd.Dir = t.TempDir()
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			for name, want := range all {
				if got := slices.Contains(strings.Fields(string(out)), name); got != want {
					t.Errorf("the add-on says %v of %q", got, name)
				}
			}
		})
	}
}
