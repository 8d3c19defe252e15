//go:build unix

package releases

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// These tests run the package managers that are in PATH, without a registry.

func bedWithRealManager(t *testing.T, manager string) *bed {
	if _, err := exec.LookPath(manager); err != nil || testing.Short() {
		t.Skip("it needs " + manager + ", and takes seconds")
	}
	b := newBed(t)
	b.must(os.Remove(filepath.Join(b.home, "bin", "node")))
	b.env = []string{
		"HOME=" + t.TempDir(), "npm_config_offline=true", "npm_config_update_notifier=false",
		"pnpm_config_offline=true", "pnpm_config_update_notifier=false",
	}
	b.restart()
	return b
}

func TestNpmSkipsNoScriptUnnoticed(t *testing.T) {
	b := bedWithRealManager(t, "npm")
	b.write(b.home, "package/package.json", `{"name": "a", "version": "1.0.0", "scripts": {"install": "echo 1 >built"}}`)
	archive, err := exec.CommandContext(t.Context(), "tar", "-czf", "-", "-C", b.home, "package").Output()
	b.must(err)
	const dependencies = `"dependencies": {"a": "file:a.tgz"}`
	project := files{"a.tgz": string(archive), ".npmrc": "loglevel=error", "package.json": "{" + dependencies + "}"}

	number := b.send(project, plain)
	var got fsm.Install
	wait.Within(t, "the install has ended", time.Minute, func() error {
		got = b.in.view().installs[number]
		return wait.That(got.State >= fsm.InstallDone, "%+v", got)
	})
	if got.State == fsm.InstallFailed { // from npm 12 on
		t.Log(got.Why)
		if !strings.Contains(got.Why, "allowScripts") {
			t.Fatal("the failure has no cure")
		}
		project["package.json"] = `{"allowScripts": {"file:a.tgz": true}, ` + dependencies + "}"
		number = b.send(project, plain)
	}
	b.expect(b.place(number).Dir, files{"node_modules/a/built": "1"})
}

func TestTheManualsWorkspaceLeavesOutTheWebSite(t *testing.T) {
	b := bedWithRealManager(t, "pnpm")
	page, err := os.ReadFile("../../docs/deploy.md")
	b.must(err)
	flags := regexp.MustCompile(`--install '(pnpm .*?)' --build '(.*)'`).FindStringSubmatch(string(page))
	if flags == nil {
		t.Fatal("the manual has no such example")
	}
	dir := b.deploy(files{
		"package.json": "{}", "pnpm-workspace.yaml": "packages: [apps/*]",
		"pnpm-lock.yaml": `lockfileVersion: '9.0'
settings: {autoInstallPeers: true, excludeLinksFromLockfile: false}
importers:
  .: {}
  apps/bot: {dependencies: {db: {specifier: 'workspace:*', version: 'link:../db'}}}
  apps/db: {}
  apps/web: {}
`,
		"apps/bot/package.json": `{"name": "bot", "dependencies": {"db": "workspace:*"},
			"scripts": {"build": "cp node_modules/db/out out"}}`,
		"apps/db/package.json":  `{"name": "db", "scripts": {"build": "echo db >out"}}`,
		"apps/web/package.json": `{"name": "web", "scripts": {"build": "echo web >out"}}`,
	}, fsm.ReleaseInfo{Install: flags[1], Build: flags[2]})
	b.expect(dir, files{"apps/bot/out": "db", "apps/web/out": ""})
}
