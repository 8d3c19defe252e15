package packages

import (
	"encoding/json"
	"maps"
	"strings"

	_ "embed" // for the launcher
)

// The npm package botnode has only a launcher. It depends optionally on one package for each system, which has the
// binary. Those name their system, so npm installs just the one that fits.

//go:embed launcher.cjs
var launcher []byte

// manifest is a package.json.
type manifest map[string]any

func (s System) npmName() string { return "@botnode/" + s.npmOS + "-" + s.npmArch }

// NPMLauncher returns the npm package botnode.
func (r *Release) NPMLauncher() (File, error) {
	binaries := make(map[string]string)
	for _, s := range Systems {
		binaries[s.npmName()] = r.Version
	}
	fields := manifest{
		"bin":                  map[string]string{"botnode": "launcher.cjs"},
		"engines":              map[string]string{"node": ">=26"},
		"optionalDependencies": binaries,
	}
	return r.npmPackage("botnode", fields, File{Name: "launcher.cjs", Content: launcher, Executable: true})
}

// NPMBinary returns the npm package that has a system's binary.
func (r *Release) NPMBinary(s System, binary []byte) (File, error) {
	fields := manifest{
		"os": []string{s.npmOS}, "cpu": []string{s.npmArch},
		"preferUnplugged": true, // or Yarn would leave the binary in a zip file, where it can't be started
	}
	return r.npmPackage(s.npmName(), fields, File{Name: s.Program(), Content: binary, Executable: true})
}

// npmPackage returns a package of one program, under the name that `npm pack` would give it.
func (r *Release) npmPackage(name string, fields manifest, program File) (File, error) {
	all := manifest{
		"name": name, "version": r.Version, "description": summary, "homepage": homepage, "license": license,
		// With trusted publishing, npm refuses a package that doesn't name the repository whose workflow publishes it.
		"repository": map[string]string{"type": "git", "url": "git+" + homepage + ".git"},
	}
	maps.Copy(all, fields)
	text, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return File{}, err
	}
	program.Name = "package/" + program.Name
	content, err := TarGz([]File{
		{Name: "package/package.json", Content: append(text, '\n')},
		{Name: "package/LICENSE", Content: r.License},
		program,
	}, r.Time)
	flat := strings.NewReplacer("@", "", "/", "-").Replace(name)
	return File{Name: flat + "-" + r.Version + ".tgz", Content: content}, err
}
