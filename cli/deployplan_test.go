package cli

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/deploy"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// needyBot has a build script whose output it needs, and a config.json that git ignores.
var needyBot = []string{
	".gitignore=config.json\ndist", `config.json={"token": "@"}`, "yarn.lock=",
	"src/a.ts=import config from '../config.json'",
	`package.json={"main": "dist/a.js", "scripts": {"build": "tsc -p ."}}`,
}

func TestFirstDeployAsks(t *testing.T) {
	dir := t.TempDir()
	writeInto(t, dir, needyBot...)
	packed, err := pack.Release(t.Context(), pack.Options{Dir: dir, MaxBytes: 1 << 20})
	must(t, err)
	served := api.ReleaseList{Releases: []api.Release{{State: api.ReleaseReplaced}}}
	for _, tt := range []struct {
		typed      string
		list       api.ReleaseList
		want, says string
	}{
		{typed: "y\r\nYes\n", want: "true [config.json] false", says: "script `tsc -p .`"},
		{typed: "\nperhaps\nn\nno\n", want: "false [] false", says: "may need config.json"},
		{typed: "", want: "false [] true"},
		{typed: "y\n", list: api.ReleaseList{OwnCode: true}, want: "true [] false", says: "--secrets sends"},
		{typed: "y\n", list: api.ReleaseList{OwnCode: true, SomeLackCode: true}, want: "true [] true"},
		{typed: "y\ny\n", list: served, want: "false [] false", says: "the release has no dist"},
	} {
		var out strings.Builder
		p := deploy.Plan{
			Printer: newApp(Options{Stdout: &out, Stderr: &out}).Printer, Packed: packed, List: &tt.list,
			Answers: bufio.NewReader(strings.NewReader(tt.typed)), Options: &api.DeployOptions{},
		}
		refused := p.Decide(t.Context()) != nil
		got := fmt.Sprint(p.Options.Build != nil, p.Secrets, refused)
		if got != tt.want || !strings.Contains(out.String(), tt.says) {
			t.Errorf("%q: %s, want %s and %q in:\n%s", tt.typed, got, tt.want, tt.says, &out)
		}
	}
}

// failsToStart has the next release installed, and its first process end with a reason.
func (b *deployBed) failsToStart(id uint64, why string) func() {
	return func() {
		b.install(fsm.InstallDone)
		b.offer(id)
		b.awaitStart(id)
		b.commit(&fsm.UpdateCopy{ConsumerRef: theWorker, ID: id, State: fsm.CopyGone, Why: why, Failed: true})
	}
}

func TestAScriptIsToldTheFlags(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		writeInto(b.T, b.dir, needyBot...)
		deploy := "deploy " + b.dir
		b.run(deploy, 1, "nothing was changed", "--build 'yarn run build'", "src/a.ts reads config.json: --secrets ")
		b.run("releases", 0, "no releases")
		b.during(b.failsToStart(1, "Error: Cannot find module '../config.json'"), deploy+" --build= --secrets=false", 5,
			"git ignores: config.json", "lacks config.json; `botnode deploy --secrets`")
		b.run("files list", 0, "0 files")

		b.during(b.serves(2, 0), deploy+" --build make --secrets", 0, "sending as secrets: .env, config.json\n")
		b.run("files list", 0, `config.json +file`, "2 files")
		writeInto(b.T, b.dir, "config.json=another")
		b.during(b.serves(3, 2), deploy+" --secrets", 0, "--secrets has found no file that the cluster lacks")
		b.as("ops")
		b.run("files get config.json --out -", 0, ownToken)
		b.await(func(bot *fsm.Bot) bool {
			for _, r := range bot.Releases.List() {
				if r.Set.Get("config.json") != nil || r.Set.Get(".env") != nil {
					b.Errorf("release %d has a secret", r.Number)
				}
			}
			return true
		})
	})
}

func TestOneDeployNamesAllThatAPrismaBotLacks(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		writeInto(b.T, b.dir, ".gitignore=dist\ngenerated\n.env", "src/bot.ts=import 'dotenv/config'",
			`package.json={"main": "dist/bot.js", "scripts": {"build": "tsc"}, "devDependencies": {"prisma": "7"}}`,
			"prisma/schema.prisma=generator c {\nprovider = \"prisma-client\"\noutput = \"../generated\"\n}")
		const flag = "--build 'npx prisma generate && npm run build'"
		b.run("deploy "+b.dir, 1, "has no generated, dist; "+flag, "--secrets ")
		if page, err := os.ReadFile("../docs/deploy.md"); !strings.Contains(string(page), "botnode deploy "+flag) {
			b.Errorf("the manual has another example: %v", err)
		}
		b.run("releases", 0, "no releases")
	})
}

func TestAnIgnoredDatabaseIsSentAsData(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		writeInto(b.T, b.dir, ".gitignore=main.db*\nstore\nnotes.md", "bot.js=1", "main.db=1", "main.db-wal=1",
			"store/xp.sqlite=1", "notes.md=1")
		deploy := "deploy --secrets=false " + b.dir
		b.during(b.failsToStart(1, "SQLiteError: no such table: warns"), deploy, 5,
			"left out main.db, .*`botnode files put main.db`", "`botnode files put store`",
			"git ignores: notes.md; `--include", "hint: .*run `botnode files put main.db`")
		b.during(b.serves(2, 0), deploy+" --include main.db", 0, "main.db is a database, .*files put main.db")
	})
}

func TestAHiddenValueInACrashIsExplained(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		writeInto(b.T, b.dir, "bot.js=1")
		b.during(b.failsToStart(1, "Cannot find package '[hidden]'"), "deploy "+b.dir, 5, "botnode env plain NAME")
		b.run("worker status", 0, "botnode env plain NAME")
		b.run("status", 0, "botnode env plain NAME")
	})
}

func TestDeployRefusesAMemberOfAWorkspace(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		writeInto(b.T, b.dir, `package.json={"workspaces": ["bot"]}`,
			`bot/package.json={"dependencies": {"db": "workspace:*"}}`)
		b.run("deploy "+b.dir+"/bot", 1, "bot is a member of the workspace")
		b.during(b.serves(1, 0), "deploy "+b.dir+"/bot --install make", 0, "release 1 serves")
	})
}

func TestDeployKeepsWhatTheBotHasRewritten(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		writeInto(b.T, b.dir, "games.json=seed", "levels.json=seed")
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		writeInto(b.T, b.dir, "games.json=live", "levels.json=live", "new.png=live",
			`botnode-releases/node-joe/written.json={"games.json": {}, "new.png": {}}`)
		b.commit(&fsm.ReportFolder{
			Bot: input.DefaultBot, Node: b.lab.Node("joe").Self(), Folder: fsm.Folder{StateFiles: []string{"levels.json"}},
		})
		b.during(b.serves(2, 1), "deploy "+b.dir, 0, "left out new.png: the bot has written it")
		b.await(func(bot *fsm.Bot) bool {
			if all := bot.Releases.List(); all[0].Set.Sum() != all[1].Set.Sum() {
				b.Error("the second release has files that the bot has written")
			}
			return true
		})
	})
}

func TestDeployWaitsForANodeThatHasJustStarted(t *testing.T) {
	onWorkerBed(t, 0, func(w *workerBed) {
		b := withDeployToken(w)
		writeInto(b.T, b.dir, "bot.js=1")
		b.during(func() {
			time.Sleep(time.Second) // on the virtual clock
			b.acceptDeploys(fsm.WorkerSetup{NeedsRelease: true})
			b.serves(1, 0)()
		}, "deploy "+b.dir, 0, "release 1 serves")
	})
}

func TestAPutWaitsForANodeThatHasJustStarted(t *testing.T) {
	onWorkerBed(t, 0, func(w *workerBed) {
		b := withDeployToken(w)
		writeInto(b.T, b.dir, "bot.db=1")
		b.during(func() {
			time.Sleep(time.Second) // on the virtual clock
			b.acceptDeploys(fsm.WorkerSetup{NeedsRelease: true})
			b.offer(1)
		}, "files put bot.db --from "+b.dir+"/bot.db", 0, "the cluster has taken bot.db")
	})
}

// failsItsTrial has the next release served by the offered copy 1, and by further copies, which all crash.
func (b *deployBed) failsItsTrial() func() {
	return func() {
		b.serves(1, 0)()
		for id := uint64(1); id <= fsm.TrialCrashes; id++ {
			b.end(id, fsm.CopyGone, "killed")
			b.offer(id + 1)
			b.ready(id + 1)
		}
	}
}

func (b *deployBed) logs(text string) {
	b.Helper()
	wait.Until(b.T, "the log says: "+text, func() bool { return b.log.FilterMessageSnippet(text).Len() == 1 })
}

func TestTheEndOfAFirstTrialIsTold(t *testing.T) {
	onWorkerBed(t, 0, func(w *workerBed) {
		b := withDeployToken(w)
		b.acceptDeploys(fsm.WorkerSetup{})
		writeInto(b.T, b.dir, "bot.js=1")
		const told = "rolled back to the code in the nodes' own folders"
		b.during(b.failsItsTrial(), "deploy --watch 1m "+b.dir, 6, "own folders serves on joe")
		b.logs(told)
		b.run("status --check", 0, told)
	})
	onWorkerBed(t, 0, func(w *workerBed) {
		b := withDeployToken(w)
		b.acceptDeploys(fsm.WorkerSetup{})
		writeInto(b.T, b.dir, "bot.js=1")
		b.must(b.lab.Add(b.ctx, "mike"))
		mike := b.lab.Node("mike")
		emptyFolder := fsm.WorkerSetup{Node: mike.Self(), Supervisor: 2, AcceptsDeploys: true, NeedsRelease: true}
		b.commit(&fsm.SetUpWorker{Bot: input.DefaultBot, WorkerSetup: emptyFolder})
		const told = "isn't rolled back, because node mike has no program"
		b.during(b.failsItsTrial(), "deploy --watch 1m "+b.dir, 6, told)
		b.logs(told)
		b.run("status", 0, "release 1 can't be rolled back by itself: node mike")
	})
}
