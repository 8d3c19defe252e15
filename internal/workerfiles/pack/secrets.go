package pack

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

var (
	// quotedPath matches a path between quotes, in JavaScript or Python.
	quotedPath = regexp.MustCompile("[\"'`]([\\w./-]+)[\"'`]")
	// pythonImport matches the module of an import statement.
	pythonImport = regexp.MustCompile(`(?m)^\s*(?:import|from)\s+\.?([\w.]+)`)
	// registryToken matches a credential in an .npmrc, unless it is taken from a variable.
	registryToken = regexp.MustCompile(`(?m)^[^#;\n]*_(auth|authToken|password) *= *"?[^"$\s]`)
	// readsDotEnv matches the usual ways to load .env, in code or in package.json.
	readsDotEnv = regexp.MustCompile(`\bdotenv|\bload_dotenv\b|--env-file\b|\bloadEnvFile\b|\benv_file\b|env-utilities`)
	// commentLine matches a line that has only a comment.
	commentLine = regexp.MustCompile(`(?m)^\s*(#|//|/?\*).*`)
)

// Secrets returns the files that were left out, that look like the bot's settings, and that the cluster doesn't have.
func (r *Packed) Secrets() []string {
	return slices.DeleteFunc(r.settingsAmong(r.leftOut()), r.clusterHas)
}

// IgnoredSettings returns the files that look like the bot's settings, and that git ignores, whether or not the
// cluster has them.
func (r *Packed) IgnoredSettings() []string {
	return r.settingsAmong(slices.Concat(r.Ignored, r.ignoredInCluster))
}

// settingsAmong returns the files of settings that some paths name, or that are directly in a named folder of settings.
func (r *Packed) settingsAmong(names []string) (secrets []string) {
	for _, name := range names {
		candidates := []string{name}
		if isConfigFolder(name) {
			entries, _ := os.ReadDir(r.local(name)) // it may be a file
			for _, e := range entries {
				candidates = append(candidates, path.Join(name, e.Name()))
			}
		}
		secrets = append(secrets, slices.DeleteFunc(candidates, func(name string) bool { return !r.isSecret(name) })...)
	}
	return secrets
}

func isConfigFolder(name string) bool {
	return slices.Contains([]string{"config", "secrets"}, path.Base(name))
}

func (r *Packed) isSecret(name string) bool {
	local := r.local(name)
	info, err := os.Stat(local)
	if err != nil || !info.Mode().IsRegular() || IsCredential(local, info) {
		return false
	}
	if fileset.Covers(r.Written, name) || r.isCompiled(name) {
		return false
	}
	inConfigFolder := isConfigFolder(path.Dir(name)) && filekind.Is(name, filekind.SettingsFormat)
	return filekind.Is(name, filekind.Secret|filekind.Settings) || inConfigFolder || hasToken(local)
}

// clusterHas reports whether a file is within a replicated path of which the cluster has any contents.
func (r *Packed) clusterHas(name string) bool {
	return slices.ContainsFunc(r.Replicated, func(root string) bool {
		return fileset.Covers([]string{root}, name) && !slices.Contains(r.Absent, root)
	})
}

// isCompiled reports whether a file is what TypeScript makes of a file of the release.
func (r *Packed) isCompiled(name string) bool {
	stem := strings.TrimSuffix(strings.TrimSuffix(name, ".js"), ".d.ts")
	return r.Set.Get(stem+".ts") != nil
}

// hasToken reports whether a file of settings or of code has a Discord token, or an .npmrc has that of a registry.
func hasToken(local string) bool {
	if filepath.Base(local) == ".npmrc" {
		return registryToken.MatchString(configfile.Text(local))
	}
	return filekind.Is(filepath.Base(local), filekind.SettingsFormat) && len(configfile.Tokens(local)) > 0
}

// ReaderOf returns a file of the release's code that imports or opens a file, or "" if there is no sign of one. Files
// of the kind Secret are read by libraries and tools, so for .env it returns a file that uses such a library, and for
// the others "".
func (r *Packed) ReaderOf(name string) string {
	if path.Base(name) == dotEnv {
		return r.readerOfDotEnv()
	}
	if filekind.Is(name, filekind.Secret) {
		return ""
	}
	module := strings.TrimSuffix(name, path.Ext(name))
	for f := range r.Set.All() {
		paths, modules := referencesOf(f)
		imports := isPython(f.Path) == isPython(name) && slices.Contains(modules, module)
		if imports || slices.Contains(paths, name) {
			return f.Path
		}
	}
	return ""
}

func (r *Packed) readerOfDotEnv() string {
	for f := range r.Set.All() {
		mayRead := filekind.Is(f.Path, filekind.Source) || f.Path == "package.json"
		if !mayRead || strings.HasPrefix(f.Path, ".yarn/") { // Yarn's own code mentions dotenv
			continue
		}
		if readsDotEnv.MatchString(commentLine.ReplaceAllString(configfile.Decode(f.Reader()), "")) {
			return f.Path
		}
	}
	return ""
}

func isPython(name string) bool { return path.Ext(name) == ".py" }

// referencesOf returns the paths that a file of code names, and the modules that it imports, which have no extension.
// Each may be relative to the bot's folder or to the file, so both readings are returned.
func referencesOf(f *fileset.File) (paths, modules []string) {
	if !filekind.Is(f.Path, filekind.Source) {
		return nil, nil
	}
	dir := path.Dir(f.Path)
	code := commentLine.ReplaceAllString(configfile.Decode(f.Reader()), "")
	for _, m := range quotedPath.FindAllStringSubmatch(code, -1) {
		paths = append(paths, path.Clean(m[1]), path.Join(dir, m[1]))
		if strings.HasPrefix(m[1], ".") {
			module := strings.TrimSuffix(m[1], ".js") // TypeScript imports x.ts as x.js
			modules = append(modules, path.Join(dir, module))
		}
	}
	if isPython(f.Path) {
		for _, m := range pythonImport.FindAllStringSubmatch(code, -1) {
			module := strings.ReplaceAll(m[1], ".", "/")
			modules = append(modules, module, path.Join(dir, module))
		}
	}
	return paths, modules
}

// Load reads files of the bot's folder that aren't in the release, as `botnode files put` would.
func (r *Packed) Load(names []string) (fileset.Set, error) {
	files := fileset.Changes{}
	for _, name := range names {
		set, err := Load(r.local(name), name)
		if err != nil {
			return fileset.Set{}, err
		}
		files[name] = set.Get(name)
	}
	return fileset.Set{}.With(files), nil
}
