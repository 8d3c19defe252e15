package setup

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/hosts/project"
)

// with adds the members of a JSON object to a container, or to its member at a key.
func with(t *testing.T, container, key, members string) string {
	var described map[string]any
	if err := json.Unmarshal([]byte(container), &described); err != nil {
		t.Fatal(err)
	}
	target := described
	if key != "" {
		target, _ = described[key].(map[string]any)
	}
	if err := json.Unmarshal([]byte(members), &target); err != nil {
		t.Fatal(err)
	}
	text, _ := json.Marshal(described) // it was decoded
	return string(text)
}

// planOfMove plans a move from a folder. It returns the problems, and the files and variables that the bot would get.
func planOfMove(t *testing.T, old *Folder, flags string) (problems, gets string) {
	t.Helper()
	r := &run{secrets: &project.Secrets{}}
	r.Options = Options{Dir: folderWith(t, map[string]string{"bot.js": "code"}), From: old, Command: botCommand}
	lists := map[string]*[]string{"--leave": &r.Leave, "--accept": &r.Accept, "--files": &r.Files}
	for pair := range slices.Chunk(strings.Fields(flags), 2) {
		*lists[pair[0]] = append(*lists[pair[0]], pair[1])
	}
	f := world("", "a")
	var err error
	if f.bot, err = r.readFolder(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.request.From = old
	f.request.Leave = r.Leave
	f.request.Accept = r.Accept
	if f.bot.docker.app == nil { // the container may be elsewhere on the host
		if f.oldAtFrom, err = old.oldBot(t.Context(), botOf(containerToken)+".\n"); err != nil {
			t.Fatal(err)
		}
	}
	set, err := old.load(t.Context(), slices.Concat(f.bot.data, f.bot.secretFiles))
	if err != nil {
		t.Fatal(err)
	}
	var words []string
	for _, name := range set.Paths() {
		words = append(words, name+"="+textOf(set, name))
	}
	if app := f.bot.former.app; app != nil {
		delete(app.Env, "TOKEN")
		words = append(words, strings.TrimPrefix(fmt.Sprint(app.Env), "map"))
	}
	return strings.Trim(fmt.Sprint(makePlan(f).problems), "[]"), strings.Join(words, " ")
}

func TestWhatCanNotBeCarriedOverStopsTheMove(t *testing.T) {
	const (
		private    = `{"PortBindings": {"8080/tcp": [{"HostIp": "127.0.0.1", "HostPort": "8080"}]}}`
		public     = `{"PortBindings": {"8080/tcp": [{"HostIp": "", "HostPort": "8080"}]}}`
		renumbered = `{"PortBindings": {"8080/tcp": [{"HostIp": "", "HostPort": "80"}]}}`
	)
	type files = map[string]string
	for name, tt := range map[string]struct {
		files       files
		env, mounts string // in a mount, ./ is the project, and ~/ another folder of the host
		key, more   string // for with
		dbMounts    string // of the service db, which exists only if it has one
		// refusal has the parts of the problems without flags, with | between them. The flags end all problems.
		refusal, flags, gets string
	}{
		"a database under another name": {
			files: files{"config/b.db": "live"}, mounts: "./config/b.db:/app/bot.db", flags: "--leave config",
			gets: "bot.db=live [TZ:UTC]",
		},
		"its journal in the container": {
			files: files{"bot.db-wal": "copied"}, mounts: "~/b.db:/app/bot.db",
			more:    `{"Diff": "C /app\nA /app/bot.db\nA /app/bot.db-shm\nA /app/bot.db-wal"}`,
			refusal: "docker cp bot:/app/bot.db-wal", flags: "--accept /app/bot.db-wal",
			gets: "bot.db=7 bot.db-wal=copied [TZ:UTC]",
		},
		"a folder of the host in a variable": {
			env: "DATA=/data", mounts: "~/bot:/data",
			gets: "volumes/data= volumes/data/a.json=7 [DATA:./volumes/data TZ:UTC]",
		},
		"a folder of the host in the code": {
			mounts: "~/bot:/data", refusal: "--accept /data|--leave volumes/data", flags: "--accept /data",
			gets: "volumes/data= volumes/data/a.json=7 [TZ:UTC]",
		},
		"a folder that isn't needed": {
			mounts: "~/bot:/data", refusal: "have no /data", flags: "--leave volumes/data", gets: "[TZ:UTC]",
		},
		"a folder that doesn't look like data": {
			mounts: "~/bot:/app/cache", refusal: "--files cache|--leave cache", flags: "--files cache",
			gets: "cache= cache/a.json=7 [TZ:UTC]",
		},
		"files outside of the mounts": {
			more: `{"Diff": "C /app\nA /app/xp\nA /app/xp/1.json\nA /app/xp/2.json"}`, refusal: "docker cp bot:/app/xp ",
			flags: "--leave xp", gets: "[TZ:UTC]",
		},
		"what any container writes": {
			more: `{"Diff": "C /app\nA /app/a.log\nA /app/logs\nC /tmp\nA /tmp/x\nC /root\nA /root/.npm\nA /root/.npm/x"}`,
			gets: "[TZ:UTC]",
		},
		"a private port": {
			key: "HostConfig", more: private, refusal: "only at 127.0.0.1:8080|--accept 8080", flags: "--accept 8080",
			gets: "[TZ:UTC]",
		},
		"a port for other containers": {
			key: "Config", more: `{"ExposedPorts": {"80/tcp": {}}}`, refusal: "doesn't publish", flags: "--accept 80",
			gets: "[TZ:UTC]",
		},
		"a port with another number": {
			key: "HostConfig", more: renumbered, refusal: "0.0.0.0:80.", flags: "--accept 8080", gets: "[TZ:UTC]",
		},
		"a public port": {key: "HostConfig", more: public, gets: "[TZ:UTC]"},
		"another service": {
			files: files{"pgdata/PG_VERSION": "18"}, env: "DATABASE_URL=postgres://me:Secret@db/bot",
			dbMounts: "./pgdata:/pg", refusal: "DATABASE_URL names the host db|env set DATABASE_URL",
			flags: "--accept DATABASE_URL", gets: "[DATABASE_URL:postgres://me:Secret@db/bot TZ:UTC]",
		},
		"another service in files": {
			files: files{".env": "HOST=db\nTZ=Asia/Tokyo", "config.json": `{"host": "db"}`}, dbMounts: "~/bot:/pg",
			refusal: "HOST names the host db|config.json names", flags: "--accept HOST --accept config.json",
			gets: ".env=HOST=db\nTZ=Asia/Tokyo config.json={\"host\": \"db\"} []",
		},
		"a service that it doesn't name": {
			files: files{"config.json": `{"db": 1}`}, env: "URL=db://db.example.com/db", dbMounts: "~/bot:/pg",
			gets: `config.json={"db": 1} [TZ:UTC URL:db://db.example.com/db]`,
		},
		"files that both see": {
			files: files{"pgdata/PG_VERSION": "18"}, mounts: "./:/app", dbMounts: "./pgdata:/pg",
			refusal: "--leave pgdata", flags: "--leave pgdata", gets: "[TZ:UTC]",
		},
		"files that both mount": {
			files: files{"data/a.json": "1"}, mounts: "./data:/app/data", dbMounts: "./data:/backup",
			gets: "data= data/a.json=1 [TZ:UTC]",
		},
		"paths of the image": {
			env: "UV_CACHE_DIR=/opt/uv HOOK=/hook PREFIX=/ URL=https://app/a/b", refusal: "UV_CACHE_DIR seems|HOOK seems",
			flags: "--leave UV_CACHE_DIR --accept HOOK", gets: "[HOOK:/hook PREFIX:/ TZ:UTC URL:https://app/a/b]",
		},
		"a path in a URL": {
			env: "DB=file:/app/a.db", refusal: "DB has the container's path /app", flags: "--leave DB", gets: "[TZ:UTC]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			old := serverWith(t, tt.files)
			elsewhere := folderWith(t, files{"bot/a.json": "7", "b.db": "7", "b.db-wal": "of the host"})
			mountsOf := func(text string) (mounts []dockerMount) {
				for word := range strings.FieldsSeq(strings.NewReplacer("./", old.Dir+"/", "~/", elsewhere+"/").Replace(text)) {
					source, destination, _ := strings.Cut(word, ":")
					mounts = append(mounts, bind(strings.TrimSuffix(source, "/"), destination))
				}
				return mounts
			}
			env := append(strings.Fields(tt.env), "TOKEN="+containerToken)
			all := []string{inspected("bot", old.Dir, "exited no", "node bot.js", env, mountsOf(tt.mounts)...)}
			if tt.more != "" {
				all[0] = with(t, all[0], tt.key, tt.more)
			}
			if tt.dbMounts != "" {
				all = append(all, inspected("db", old.Dir, "running always", "postgres", nil, mountsOf(tt.dbMounts)...))
			}
			withDocker(t, all...)
			problems, gets := planOfMove(t, old, "")
			lacks := func(part string) bool { return !strings.Contains(problems, part) }
			isWrong := slices.ContainsFunc(strings.Split(tt.refusal, "|"), lacks) || tt.refusal == "" && problems != ""
			if isWrong || !lacks("Secret") {
				t.Errorf("the problems are %q, want %q", problems, tt.refusal)
			}
			if tt.flags != "" {
				problems, gets = planOfMove(t, old, tt.flags)
			}
			if problems != "" || gets != tt.gets {
				t.Errorf("with %q the problems are %q, and the bot gets %q, want %q", tt.flags, problems, gets, tt.gets)
			}
		})
	}
}

func TestAMoveFromDockerRun(t *testing.T) {
	for destination, want := range map[string]string{
		"/app/data": "data= data/a.json=7 [DATA:./data TZ:UTC]",
		"/data":     "volumes/data= volumes/data/a.json=7 [DATA:./volumes/data TZ:UTC]",
	} {
		for _, kind := range []string{"volume", "bind"} {
			t.Run(kind+destination, func(t *testing.T) {
				old := serverWith(t, map[string]string{"a.json": "7"})
				env := []string{"DATA=" + destination, "TOKEN=" + containerToken}
				mounted := dockerMount{Type: kind, Source: old.Dir, Destination: destination}
				withDocker(t, inspected("bot", "", "exited no", "node bot.js", env, mounted))
				ofCode := &Folder{Host: old.Host, Dir: folderWith(t, map[string]string{".env": "A=b"})}
				if problems, _ := planOfMove(t, ofCode, ""); !strings.Contains(problems, "add --from "+old.String()) {
					t.Errorf("from the folder of its code, the problems are %q", problems)
				}
				if problems, gets := planOfMove(t, old, ""); problems != "" || gets != want {
					t.Errorf("the problems are %q, and the bot gets %q, want %q", problems, gets, want)
				}
			})
		}
	}
}
