package releases

import (
	"regexp"
	"slices"
	"strings"
)

// Newer package managers skip the install scripts of dependencies, and succeed all the same. A bot whose owner has an
// older one then lacks its native modules, and nothing shows that until the bot is started on such a node. So the
// install fails. It doesn't run the scripts by force, because they are skipped to keep malicious packages from running.
//
// Bun isn't among these: each of its versions skips scripts, so the owner's computer has skipped them too.

// showingSkips are the variables that make npm print its notice, which is a warning, whatever an .npmrc says. They
// replace the bot's own, in either case of letters. notice is npm's default.
var showingSkips = []string{"npm_config_loglevel=notice", "NPM_CONFIG_LOGLEVEL=notice"}

// skipNotice is what a package manager prints when it has skipped scripts.
type skipNotice struct {
	pattern *regexp.Regexp
	cure    string
	// isIntended reports whether a project has those scripts skipped on its owner's computer too. It may be nil.
	isIntended func(*project) bool
}

var skipNotices = []skipNotice{
	{
		pattern: regexp.MustCompile(`^npm warn .* install scripts blocked`),
		cure: `add each package that the output names to "allowScripts" in package.json, ` +
			`as in "allowScripts": {"better-sqlite3": true}, or with false if the bot works without its script`,
	},
	{
		pattern:    regexp.MustCompile(`Ignored build scripts: |build scripts that were ignored: `),
		cure:       "run `pnpm approve-builds` in the bot's folder, with the nodes' version of pnpm",
		isIntended: (*project).choosesScriptsForPnpm,
	},
	{
		pattern: regexp.MustCompile(`lists build scripts, but all build scripts have been disabled`),
		cure:    "add `enableScripts: true` to .yarnrc.yml, or false if the bot works without those scripts",
		isIntended: func(pr *project) bool {
			return strings.Contains(textOf(pr.files, ".yarnrc.yml"), "enableScripts:")
		},
	},
}

// skippingPnpm matches the versions of pnpm that skip scripts.
var skippingPnpm = regexp.MustCompile(`^pnpm@\d\d`)

// choosesScriptsForPnpm reports whether a project has the list that older versions of pnpm obey too, or names a version
// that skips scripts.
func (pr *project) choosesScriptsForPnpm() bool {
	const list = "onlyBuiltDependencies"
	manifest := manifestOf(pr.files, "package.json")
	hasList := manifest.Get("pnpm."+list).Exists() || strings.Contains(textOf(pr.files, "pnpm-workspace.yaml"), list)
	return hasList || skippingPnpm.MatchString(manifest.Get("packageManager").Str)
}

// skipNoticeIn returns the notice that a line of output is, or nil if it is none, or if the project intends the skip.
func (pr *project) skipNoticeIn(line string) *skipNotice {
	i := slices.IndexFunc(skipNotices, func(n skipNotice) bool { return n.pattern.MatchString(line) })
	if i < 0 {
		return nil
	}
	notice := &skipNotices[i]
	if notice.isIntended != nil && notice.isIntended(pr) {
		return nil
	}
	return notice
}
