//go:build unix

package releases

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
)

func TestAnInstallThatSkipsScriptsFails(t *testing.T) {
	// As printed by npm 11.19 and 12.2, pnpm 10.33 and 12.31, and Yarn 4.19.
	const (
		npm11  = "npm warn install-scripts 1 package has install scripts not yet covered by allowScripts:"
		npm12  = "npm warn install-scripts 1 package had install scripts blocked because they are not covered by"
		pnpm10 = "│   Ignored build scripts: a.   │"
		pnpm12 = "  ╰─▶ Ignored build scripts: a@1.0.0"
		yarn4  = "➤ YN0004: │ a@npm:1.0.0 lists build scripts, but all build scripts have been disabled."
	)
	for name, tt := range map[string]struct {
		tool, prints, then, install string
		files                       files
		cure                        string // "" if the install succeeds
	}{
		"npm 11":    {tool: "npm", prints: npm11, files: js(manifest)},
		"npm 12":    {tool: "npm", prints: npm12, files: js(manifest), cure: `"allowScripts" in package.json`},
		"--install": {tool: "npm", prints: npm12, files: js(manifest), install: "npm ci", cure: "allowScripts"},
		"a quiet npm 12": { // as npm, it obeys the variable before the file
			tool: "npm", then: `[ "${npm_config_loglevel:-error}" = error ] || echo '` + npm12 + `'`,
			files: files{"package.json": manifest, ".npmrc": "loglevel=error"}, cure: "allowScripts",
		},
		"pnpm 10": {tool: "pnpm", prints: pnpm10, files: js(manifest, "pnpm-lock.yaml"), cure: "approve-builds"},
		"pnpm 12": {
			tool: "pnpm", prints: pnpm12, then: "exit 1", files: js(manifest, "pnpm-lock.yaml"), cure: "approve-builds",
		},
		"pnpm 10 is named": {tool: "pnpm", prints: pnpm10, files: js(managedBy("pnpm@10.33.0"))},
		"pnpm has a list": {
			tool: "pnpm", prints: pnpm10,
			files: files{"pnpm-lock.yaml": "", "pnpm-workspace.yaml": "onlyBuiltDependencies: [b]"},
		},
		"Yarn 4": {tool: "yarn", prints: yarn4, files: js(managedBy("yarn@4.19.0")), cure: "enableScripts: true"},
		"Yarn is told so": {
			tool: "yarn", prints: yarn4,
			files: files{"package.json": managedBy("yarn@4.19.0"), ".yarnrc.yml": "enableScripts: false"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t)
			b.tool(tt.tool, installs+"echo '"+tt.prints+"' >&2; "+tt.then)
			info := fsm.ReleaseInfo{Install: tt.install}
			if tt.cure == "" {
				b.expect(b.deploy(tt.files, info), files{"node_modules/a/a.js": "a"})
				return
			}
			for range 2 { // the second deploy must not reuse the first one's dependencies
				if got := b.await(b.send(tt.files, info), fsm.InstallFailed); !strings.Contains(got.Why, tt.cure) {
					t.Errorf("want %q in: %s", tt.cure, got.Why)
				}
			}
		})
	}
}
