// Command cross checks that the module and its tests compile for the systems that
// botnode runs on. It reads types only, from source: to build the standard library and
// all dependencies for six systems takes ten times as long. Arguments name the systems,
// such as windows/amd64.
package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/tools/go/packages"
)

var systems = []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64", "windows/amd64", "windows/arm64"}

// module is the only module whose errors count. A dependency may have errors in parts that botnode doesn't use.
const module = "github.com/botnode/botnode"

func main() {
	if len(os.Args) > 1 {
		systems = os.Args[1:]
	}
	wrong := 0
	for _, system := range systems {
		begun := time.Now()
		found, err := check(system, "..")
		if err != nil {
			found = []string{err.Error()}
		}
		for _, f := range found {
			fmt.Printf("%s: %s\n", system, f)
		}
		wrong += len(found)
		fmt.Printf("%s: %d errors, %.0f s\n", system, len(found), time.Since(begun).Seconds())
	}
	if wrong > 0 {
		os.Exit(1)
	}
}

// check returns the errors of the module in dir for a system.
func check(system, dir string) (found []string, err error) {
	goos, arch, _ := strings.Cut(system, "/")
	all, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedFiles | packages.NeedCompiledGoFiles | packages.NeedImports |
			packages.NeedDeps | packages.NeedTypes | packages.NeedTypesSizes,
		Dir: dir, Tests: true, Env: append(os.Environ(), "GOOS="+goos, "GOARCH="+arch, "CGO_ENABLED=0", "GOWORK=off"),
	}, "./...")
	if err != nil {
		return nil, err
	}
	seen := make(map[string]bool) // a package is there once more with its tests
	packages.Visit(all, nil, func(p *packages.Package) {
		for _, e := range p.Errors {
			if text := e.Error(); strings.HasPrefix(p.PkgPath, module) && !seen[text] {
				seen[text] = true
				found = append(found, text)
			}
		}
	})
	if len(all) == 0 {
		err = fmt.Errorf("no packages in %s", dir)
	}
	return found, err
}
