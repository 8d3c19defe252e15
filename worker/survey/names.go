package survey

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// The patterns take paths that are relative to the bot's folder.
var (
	manifest = regexp.MustCompile(`(^|/)(package\.json|requirements[^/]*\.txt|pyproject\.toml|Pipfile)$`)
	// disposable matches logs, compiled files and locks.
	disposable = regexp.MustCompile(`\.(log([.-][\d.-]*(gz)?)?|pyc|[cm]?[jt]s\.map|tsbuildinfo|lock|pid)$`)
	// unlikely matches what is hardly state: more logs, caches, temporary files, and the files of tools and people.
	unlikely = regexp.MustCompile(`(?i)(\.(out|err|te?mp|cache|bak|orig|swp|part|md|pem|crt|env|tgz)|~|-shm)$|` +
		`(^|/)(\.env|\.git|\.?botnode|\.DS_Store|Dockerfile|tsconfig|logs?\.txt$|cache\.)[^/]*$|` +
		`(-lock\.(json|yaml)|-audit\.json|\.tar\.gz)$|\.te?mp[.-][^/]*$`)
	// foreignDir matches the name of a folder that has neither the bot's code nor its state.
	foreignDir = regexp.MustCompile(`(?i)^(node_modules|__pycache__|(site|dist)-packages|.*\.egg-info|coverage|` +
		`botnode-(releases|aside|data).*|\..*)$`)
	// scratchDir may have code, as in commands/logs, but no state.
	scratchDir = regexp.MustCompile(`(?i)(^|/)(logs?|caches?|te?mp)/`)
	builtDir   = regexp.MustCompile(`(^|/)(dist|build|out|generated)/`)
	database   = regexp.MustCompile(`(?i)\.(db|sqlite|duckdb)3?(-wal|-journal)?$`)
	// configuration is edited by hand more often than by the program.
	configuration = regexp.MustCompile(`(?i)(^|/)(config[^/]*$|\.[^/]*$|(locales?|i18n|translations|assets)/)`)

	sourceExtensions = []string{".js", ".cjs", ".mjs", ".jsx", ".ts", ".cts", ".mts", ".tsx", ".py"}
)

func isSource(name string) bool { return slices.Contains(sourceExtensions, path.Ext(name)) }

func isCode(name string) bool { return isSource(name) || manifest.MatchString(name) }

func isForeign(dir string) bool { return foreignDir.MatchString(dir) && dir != ".data" }

// NeverState reports whether a file that a program has written is a log or a build's output, and may be deleted.
func NeverState(name string) bool {
	return disposable.MatchString(name) || isSource(name) && builtDir.MatchString(name)
}

// mayBeState goes by the name alone.
func mayBeState(name string) bool {
	parts := strings.Split(name, "/")
	return !isCode(name) && path.Ext(name) != ".sh" && !disposable.MatchString(name) && !unlikely.MatchString(name) &&
		!scratchDir.MatchString(name) && !slices.ContainsFunc(parts[:len(parts)-1], isForeign)
}
