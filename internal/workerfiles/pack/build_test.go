//go:build unix

package pack

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/operator/errs"
)

const prismaSchema = "generator client {\n  provider = \"prisma-client\"\n  output = \"../src/generated\"\n}"

// botAndWebSite is a workspace whose bot needs another member, which has Prisma.
var botAndWebSite = []string{
	".gitignore=dist\n.next", "pnpm-workspace.yaml=packages: [apps/*, packages/**]", "pnpm-lock.yaml",
	`package.json={"scripts": {"build": "pnpm -r build", "start": "pnpm --filter @x/bot start"}}`,
	`apps/bot/package.json={"name": "@x/bot", "scripts": {"build": "tsc", "start": "node dist/a.js"},
		"dependencies": {"db": "workspace:*"}}`,
	`apps/web/package.json={"name": "web", "scripts": {"build": "next build"}}`, "apps/web/.next/a",
	`packages/db/package.json={"name": "db", "exports": {".": "./dist/a.js"}, "scripts": {"build": "tsc"},
		"devDependencies": {"prisma": "^7"}}`,
	"packages/db/prisma/schema.prisma=" + prismaSchema,
}

const buildOfBot = `(cd "packages/db" && pnpm exec prisma generate) && (cd "packages/db" && pnpm run build) && ` +
	`(cd "apps/bot" && pnpm run build)`

func TestABuildHasAllStepsAtOnce(t *testing.T) {
	prisma := func(version, scripts string, more ...string) []string {
		manifest := `package.json={"devDependencies": {"prisma": "` + version + `"}, "scripts": {` + scripts + `}}`
		return slices.Concat([]string{manifest, "prisma/schema.prisma=" + prismaSchema}, more)
	}
	const (
		generate    = "pnpm exec prisma generate"
		noOutput    = `prisma/schema.prisma=generator client { provider = "prisma-client-js" }`
		inStart     = `"gen": "prisma generate", "start": "pnpm gen && tsx a.ts", "build": "tsdown"`
		lacksForBot = "packages/db/src/generated packages/db/dist apps/bot/dist"
	)
	for name, tt := range map[string]struct {
		files                 []string
		command, build, lacks string
	}{
		"Prisma":                {prisma("7", ""), "node a.js", generate, "src/generated"},
		"its client is in git":  {prisma("7", "", "src/generated/a.ts"), "node a.js", "", ""},
		"the install generates": {prisma("7", `"postinstall": "prisma generate"`), "node a.js", "", ""},
		"the build generates": {
			prisma("7", `"prebuild": "prisma generate", "build": "x"`), "", "pnpm run build", "src/generated",
		},
		"the start generates": {prisma("7", inStart), "pnpm start", "pnpm run build", ""},
		"that start isn't used": {
			prisma("7", inStart), "node build/a.cjs", generate + " && pnpm run build", "src/generated build",
		},
		"Prisma 6 does it alone": {prisma("^6.1.0", "", noOutput), "node a.js", "", ""},
		"Prisma 7 doesn't":       {prisma("^7.1.0", "", noOutput), "node a.js", generate, "node_modules/.prisma"},

		"a member by its path":   {botAndWebSite, "node apps/bot/dist/a.js", buildOfBot, lacksForBot},
		"a member by its folder": {botAndWebSite, `sh -c cd "apps/bot" && node .`, buildOfBot, lacksForBot},
		"a member by its name":   {botAndWebSite, "pnpm --filter @x/bot start", buildOfBot, lacksForBot},
		"the root starts it":     {botAndWebSite, "pnpm start", buildOfBot, lacksForBot},
		"no member":              {botAndWebSite, "node a.js", "pnpm run build", "apps/web/.next"},
	} {
		t.Run(name, func(t *testing.T) {
			b := packed(t, Options{Dir: folder(t, tt.files...)}).Build(strings.Fields(tt.command), "pnpm")
			wantText(t, b.Command(), tt.build)
			wantText(t, strings.Join(b.Lacks, " "), tt.lacks)
		})
	}
}

func TestAShellExpandsNothingInAMembersName(t *testing.T) {
	const member = "apps/$bot`echo x`\"'"
	dir := folder(t, "pnpm-workspace.yaml=packages: [apps/*]", "pnpm-lock.yaml", "package.json={}",
		member+`/package.json={"name": "odd", "scripts": {"build": "tsc"}}`)
	build := packed(t, Options{Dir: dir}).Build(strings.Fields("pnpm --filter odd start"), "pnpm")
	shell := exec.CommandContext(t.Context(), "sh", "-c", "pnpm() { pwd; }; "+build.Command())
	shell.Dir = dir
	if out, err := shell.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), member+"\n") {
		t.Errorf("`%s` prints %s: %v", build.Command(), out, err)
	}
}

func TestAMemberIsToldItsWholeBuild(t *testing.T) {
	err := packed(t, Options{Dir: folder(t, botAndWebSite...) + "/apps/bot"}).CheckWorkspace()
	for _, want := range []string{"--build '" + buildOfBot + "'", `-- sh -c 'cd "apps/bot" && pnpm run start'`} {
		if !strings.Contains(errs.Hint(err), want) {
			t.Errorf("want %s in: %s", want, errs.Hint(err))
		}
	}
}

func TestAGivenBuildThatLacksPrisma(t *testing.T) {
	r := packed(t, Options{Dir: folder(t, "prisma/schema.prisma="+prismaSchema,
		`package.json={"devDependencies": {"prisma": "7"}, "scripts": {"build": "tsc", "gen": "prisma generate"}}`)})
	for given, isWarned := range map[string]bool{"npm run build": true, "npm run gen && tsc": false, "": false} {
		if note := r.BuildNote(r.Build(nil, "npm"), given); (note != "") != isWarned {
			t.Errorf("%q: %q", given, note)
		}
	}
}

func TestACommandThatNamesIgnoredCode(t *testing.T) {
	files := []string{".gitignore=dist", "dist/a.js", "src/a.ts"}
	command := []string{"node", "./dist/a.js"}
	if err := packed(t, Options{Dir: folder(t, files...)}).CheckIgnoredScript(command); err == nil ||
		!strings.HasPrefix(errs.Hint(err), "--include dist ") {
		t.Errorf("%v", err)
	}
	must(t, packed(t, Options{Dir: folder(t, files...), Include: []string{"dist"}}).CheckIgnoredScript(command))
	files = append(files, `package.json={"scripts": {"postinstall": "tsc"}}`)
	must(t, packed(t, Options{Dir: folder(t, files...)}).CheckIgnoredScript(command))
}
