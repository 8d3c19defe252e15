package pack

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"

	"github.com/botnode/botnode/internal/input/configfile"
)

var (
	// schemaPatterns are the usual places of Prisma's schema in a package.
	schemaPatterns = []string{"*.prisma", "prisma/*.prisma", "prisma/*/*.prisma", "src/*/*.prisma"}
	// clientGenerator matches the block of a schema that asks for a client.
	clientGenerator = regexp.MustCompile(`(?m)^\s*generator\s+\w+\s*\{[^}]*"prisma-client(-js)?"[^}]*\}`)
	generatorOutput = regexp.MustCompile(`(?m)^\s*output\s*=\s*"([^"]+)"`)
	// oldPrisma matches the versions whose own install script generates a client that has no folder of its own.
	oldPrisma       = regexp.MustCompile(`^\D*[1-6](\.|$)`)
	generatesClient = regexp.MustCompile(`\bprisma generate\b`)
)

// execCommands start a program of a package's dependencies, by the package manager.
var execCommands = map[string]string{"npm": "npx", "pnpm": "pnpm exec", "bun": "bunx"}

// addPrisma adds the generation of a client that a package's schema asks for, if the release lacks that client.
func (b *builder) addPrisma(p nodePackage) {
	if p.versionOf("prisma") == "" || p.installRuns(generatesClient) || p.runs(b.command, generatesClient) {
		return
	}
	schema, client := b.prismaClient(p)
	if client == "" || b.hasAnyIn(client) {
		return
	}
	b.result.Lacks = append(b.result.Lacks, client)
	if !p.runs("build", generatesClient) {
		b.addStep(p, cmp.Or(execCommands[b.manager], b.manager)+" prisma generate", schema+" has a client to generate")
	}
}

// prismaClient returns a package's schema, and the folder of the client that only `prisma generate` makes. Both are ""
// if there is no such client.
func (b *builder) prismaClient(p nodePackage) (schema, client string) {
	for _, pattern := range schemaPatterns {
		schemas, _ := fs.Glob(os.DirFS(b.Dir), path.Join(p.dir, pattern)) // a malformed pattern matches nothing
		for _, schema := range schemas {
			generator := clientGenerator.FindString(configfile.Text(b.local(schema)))
			if output := generatorOutput.FindStringSubmatch(generator); output != nil {
				return schema, path.Join(path.Dir(schema), output[1])
			}
			if generator != "" && !oldPrisma.MatchString(p.versionOf("prisma")) {
				return schema, "node_modules/.prisma"
			}
		}
	}
	return "", ""
}

// BuildNote returns a warning if the value of --build leaves out the generation of Prisma's client, and else "".
func (r *Packed) BuildNote(found Build, given string) string {
	w := workspace{root: r.Dir}
	generates := func(p nodePackage) bool { return p.runs(given, generatesClient) }
	isInGiven := slices.ContainsFunc(append(w.members(), w.nodePackage(".")), generates)
	if given == "" || isInGiven || !generatesClient.MatchString(found.Command()) {
		return ""
	}
	return "--build doesn't seem to generate Prisma's client, which the release lacks; this one does: --build '" +
		found.Command() + "'"
}
