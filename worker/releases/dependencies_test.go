//go:build unix

package releases

import (
	"maps"
	"testing"

	"github.com/botnode/botnode/fsm"
)

const (
	manifest = `{"dependencies":{"a":"1","local":"file:./local"}}`
	hooked   = `{"scripts":{"postinstall":"generate"}}`
	// installs stands for a package manager.
	installs = `printf x >>"$H/installs"; mkdir -p node_modules/a; echo a >node_modules/a/a.js; `
)

func TestInputs(t *testing.T) {
	base := files{"package.json": manifest, "requirements.txt": "-r deps/base.txt"}
	for name, want := range map[string]bool{
		"bot.js": false, "words.txt": false, "local/a.js": true, "deps/base.txt": true, "setup.sh": true,
		"yarn.lock": true, "packages/a/package.json": true, "prisma/schema.prisma": true, "patches/a.patch": true,
	} {
		fs := maps.Clone(base)
		fs[name] = "x"
		if got := inputsOf(fs.set(), "sh ./setup.sh").Get(name) != nil; got != want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestReusedDependenciesBelongToTheirRelease(t *testing.T) {
	b := newBed(t)
	b.tool("npm", installs+`ln -s ../ws node_modules/ws; ln -s "$PWD/ws" node_modules/abs
		mkdir -p .venv/bin .venv/lib/site-packages; pwd >.venv/bin/tool; pwd >.venv/lib/site-packages/bot.pth`)
	dirs := map[string]string{}
	for _, version := range []string{"1", "2"} {
		dirs[version] = b.deploy(files{"package.json": manifest, "ws/a": version}, plain)
		b.serve()
	}
	for version, dir := range dirs {
		b.expect(dir, files{
			"node_modules/a/a.js": "a", "node_modules/ws/a": version, "node_modules/abs/a": version,
			".venv/bin/tool": dir, ".venv/lib/site-packages/bot.pth": dir,
		})
	}
	b.expect(b.home, files{"installs": "x"})
	b.write(b.home, "version", "v99")
	b.deploy(files{"package.json": manifest}, plain)
	b.expect(b.home, files{"installs": "xx"})
}

func TestCommandsChangeOnlyTheirOwnDependencies(t *testing.T) {
	b := newBed(t)
	b.tool("npm", `if test $1 != run; then `+installs+`fi; cat v >node_modules/a/hook; cat v >made`)
	dirs := map[string]string{}
	for _, version := range []string{"1", "2", "3"} {
		build := fsm.ReleaseInfo{Build: "cat v >>node_modules/a/a.js"}
		dirs[version] = b.deploy(files{"package.json": hooked, "v": version}, build)
		b.serve()
		if version == "3" {
			delete(dirs, "1") // it is no longer installed
		}
		for v, dir := range dirs {
			b.expect(dir, files{"node_modules/a/a.js": "a\n" + v, "node_modules/a/hook": v, "made": v})
		}
	}
	b.expect(b.home, files{"installs": "x"})
}

func TestInstallsThatAreRepeated(t *testing.T) {
	const info = ".venv/lib/python3/site-packages/bot.dist-info"
	for name, tt := range map[string]struct {
		files files
		does  string
	}{
		"it builds":               {files{"package.json": manifest}, "echo >out.js"},
		"it changes a source":     {files{"package.json": manifest, "bot.js": "one"}, "echo >bot.js"},
		"it does more than hooks": {files{"package.json": hooked}, "echo >client.js"},
		"a workspace has hooks":   {files{"package.json": manifest, "ws/package.json": hooked}, ""},
		"it copies the project": {
			files{"package.json": manifest}, "mkdir -p " + info + `; echo '{"dir_info":{}}' >` + info + "/direct_url.json",
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t)
			b.tool("npm", "test $1 = run && exit; "+installs+tt.does)
			b.deploy(tt.files, plain)
			b.deploy(tt.files, plain)
			b.expect(b.home, files{"installs": "xx"})
		})
	}
}
