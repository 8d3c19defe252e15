package setup

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/operator/errs"
)

func folderWith(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestWhatAFolderHas(t *testing.T) {
	type files = map[string]string
	for name, tt := range map[string]struct {
		files   files
		command string
		want    string // data | secret files | programs
	}{
		"discord.js's guide": {files{
			"bot.js": "new Sequelize({ storage: 'database.sqlite' })", "config.json": "{}", ".gitignore": "config.json",
			"package.json": `{"dependencies": {"discord.js": "14"}}`, "node_modules/x/test.db": "",
		}, "node bot.js", "[database.sqlite] | [config.json] | [node npm]"},
		"a folder of data": {files{
			"bot.py": "code", "data/bot.db": "", "data/bot.db-wal": "", "data/.gitkeep": "", "requirements.txt": "", ".env": "A=1\nDISCORD_TOKEN=t",
		}, "python bot.py", "[data] | [.env] | [python3]"},
		"data beside code": {files{
			"bot.py": "code", "database/schema.sql": "", "database/bot.db": "", "database/bot.db-wal": "", "database/bot.db-shm": "",
			".gitignore": "*.db*\n*.log", "bot.log": "",
		}, "python bot.py", "[database/bot.db] | [] | [python]"},
		"a path that the code puts together": {files{
			"bot.js": "open(path.join(__dirname, 'store', 'a.db'))", "b.js": "new Database('b.db')", "store/b.db": "",
		}, "node bot.js", "[store] | [] | [node]"},
		"JSON": {files{
			"bot.js": "fs.writeFileSync('./coins.json', x)", "coins.json": "", "words.json": "", "levels.json": "", ".gitignore": "levels.json",
		}, "node bot.js", "[coins.json levels.json] | [] | [node]"},
		"all that git ignores, but the cluster's tokens": {files{
			"bot.js": "code", "guilds/1.json": "", "ci": "bnadmin.ci." + strings.Repeat("x", 32), "ssh.pem": "",
			".gitignore": "guilds\nci\n*.pem",
		}, "node bot.js", "[guilds] | [] | [node]"},
		".env": {files{"bot.js": "code", ".env": "A=1"}, "node bot.js", "[] | [.env] | [node]"},
		"pnpm": {files{
			"bot.js": "code", "package.json": `{"dependencies": {"a": "1"}}`, "pnpm-lock.yaml": "",
		}, "pnpm start", "[] | [] | [node pnpm]"},
	} {
		b, err := readBotFolder(t.Context(), &Options{Dir: folderWith(t, tt.files), Command: strings.Fields(tt.command)})
		if err != nil || b.err != nil {
			t.Errorf("%s: %v, %v", name, err, b.err)
			continue
		}
		got := fmt.Sprint(b.data, " | ", b.secretFiles, " | ", b.needs.programs)
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestAWorkspaceIsSetUpFromItsRoot(t *testing.T) {
	token := func(id string) string { return id + ".GabcDE." + strings.Repeat("x", 38) }
	ofBot, ofSite := token("MTAwMDAwMDAwMDAwMDAwMDAx"), token("MjAwMDAwMDAwMDAwMDAwMDAx")
	root := folderWith(t, map[string]string{
		".gitignore": ".env\ndist", "pnpm-workspace.yaml": "packages: [apps/*]", "pnpm-lock.yaml": "",
		"package.json":          `{"scripts": {"build": "pnpm -r build"}}`,
		"apps/web/package.json": `{"scripts": {"build": "next build"}}`, "apps/web/.env": "TOKEN=" + ofSite,
		"apps/bot/.env":         "DISCORD_TOKEN=" + ofBot,
		"apps/bot/package.json": `{"scripts": {"build": "tsc", "start": "node dist/a.js"}, "dependencies": {"a": "1"}}`,
	})
	const build, start = `(cd "apps/bot" && pnpm run build)`, `cd "apps/bot" && pnpm run start`

	b, err := readBotFolder(t.Context(), &Options{Dir: root + "/apps/bot", Command: []string{"pnpm", "start"}})
	if err != nil || !strings.HasSuffix(errs.Hint(b.err), "end it with: --build '"+build+"' -- sh -c '"+start+"'") {
		t.Fatalf("in the member: %v, %s", err, errs.Hint(b.err))
	}
	b, err = readBotFolder(t.Context(), &Options{Dir: root, Command: []string{"sh", "-c", start}})
	if err != nil || b.err != nil {
		t.Fatal(err, b.err)
	}
	if b.build == nil || *b.build != build {
		t.Errorf("the build isn't %s", build)
	}
	if b.memberToken != ofBot || !strings.Contains(b.envFileNote(), "import apps/bot/.env") {
		t.Errorf("the token is %q, and the note %q", b.memberToken, b.envFileNote())
	}
}

func TestTheImportIsOfTheFileThatWasSent(t *testing.T) {
	for from, want := range map[source]string{
		localFolder("."): "`botnode env import .env`", &Folder{}: "`botnode files get .env --out - | botnode env import`",
	} {
		b := botFolder{dataCopy: dataCopy{source: from, secretFiles: []string{dotEnv}}}
		if got := b.envFileNote(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

func TestVersionRanges(t *testing.T) {
	for _, tt := range []struct {
		text, version string
		accepted      bool
	}{
		{"", "v12.0.0", true}, {"nonsense", "v12.0.0", true}, {">=16.11.0", "v12.22.9", false}, {"^18 || >=20", "v22.1.0", true},
		{"20.x", "v22.1.0", false}, {">=3.9,<3.12", "3.11.2", true}, {">=3.9, <3.12", "3.12.0", false}, {"~=3.9", "3.12.0", true},
		{"~=3.9.1", "3.12.0", false}, {"==3.11.*", "3.11.2", true}, {"==3.11.*", "3.12.2", false}, {"^3.12", "3.11.2", false},
	} {
		n := needs{versions: []versionRange{{program: "python", text: tt.text}}}
		if _, unmet := n.unmetBy("python3", tt.version); unmet == tt.accepted {
			t.Errorf("%q accepts %s: %v", tt.text, tt.version, !unmet)
		}
	}
}

func TestParseFolder(t *testing.T) {
	for text, want := range map[string]string{
		"me@old:bot": "me@old bot", "old:2222:/srv/a:b": "old:2222 /srv/a:b", "[::1]:~/bot": "::1 bot", "old:22": "old 22",
		"old": "", "old:": "", "-oX=y:bot": "", "$(x):bot": "",
	} {
		got := ""
		if f, err := ParseFolder(text); err == nil {
			got = f.Host.String() + " " + f.Dir
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestANodesFiles(t *testing.T) {
	c := record{
		ID: "a", Addr: "2001:db8::1", Listen: "::", Command: []string{"node", `a "b" \ %h $X`, ";"},
		Settings: map[string]string{"A": `x"\`}, HoldRules: 8,
	}
	files := c.files()
	for name, lines := range map[string][]string{
		"worker.conf": {`ExecStart=/usr/local/bin/botnode start -- "node" "a \"b\" \\ %%h $$X" ";"`, "KillMode=mixed"},
		"botnode.env": {`A="x\"\\"`, `BOTNODE_ADVERTISE_ADDR="[2001:db8::1]:7101"`, `BOTNODE_HOLD_RULES="8"`},
	} {
		for _, line := range lines {
			if !strings.Contains(string(files[name]), "\n"+line+"\n") {
				t.Errorf("%s lacks %s:\n%s", name, line, files[name])
			}
		}
	}
	for _, settings := range []map[string]string{{"BOTNODE_ID": "b"}, {"BOTNODE_BOOTSTRAP": "true"}, {"A": "\n"}, {"A B": "c"}} {
		if checkText(botCommand, settings) == nil {
			t.Errorf("%q is accepted", settings)
		}
	}
}

func TestBinariesForAnotherProcessor(t *testing.T) {
	var archive bytes.Buffer
	zipped := gzip.NewWriter(&archive)
	w := tar.NewWriter(zipped)
	_ = w.WriteHeader(&tar.Header{Name: "botnode_1.2.3_linux_riscv64/botnode", Size: 4})
	_, _ = w.Write([]byte("text"))
	_, _ = w.Close(), zipped.Close()
	const name = "botnode_1.2.3_linux_riscv64.tar.gz"
	for want, files := range map[string]map[string]string{
		"isn't a binary of botnode": {name: archive.String()},
		"checksum":                  {name: archive.String(), "SHA256SUMS": "00  " + name + "\n"},
	} {
		b, _ := newBinaries(folderWith(t, files))
		source := b.find("riscv64", "1.2.3+abc")
		if _, err := b.get(t.Context(), &source); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if other := b.find("arm64", "1.2.3"); other.exists() {
			t.Errorf("found %+v", other)
		}
	}
}

func TestABinaryIsFoundInAFileForNPM(t *testing.T) {
	for arch, name := range map[string]string{"amd64": "botnode-linux-x64-1.2.3.tgz", "arm64": "botnode-linux-arm64-1.2.3.tgz"} {
		b, _ := newBinaries(folderWith(t, map[string]string{name: ""}))
		if source := b.find(arch, "1.2.3+abc"); filepath.Base(source.archive) != name {
			t.Errorf("for %s: %+v", arch, source)
		}
	}
}

func TestABinaryIsBuiltInACheckout(t *testing.T) {
	if testing.Short() {
		t.Skip("long form")
	}
	b, _ := newBinaries(folderWith(t, map[string]string{
		"go.mod": "module " + module + "\n", "cmd/botnode/main.go": "package main\nfunc main() {}\n",
	}))
	source := b.find("arm64", "1.2.3")
	binary, err := b.get(t.Context(), &source)
	if err != nil {
		t.Fatal(err)
	}
	source.arch = "amd64"
	if err := source.check(binary); err == nil || !strings.Contains(err.Error(), "is for linux/arm64") {
		t.Errorf("got %v", err)
	}
}
