package packages

import (
	"fmt"
	"time"
)

// What each package says about the project.
const (
	summary  = "Keeps a Discord bot online through machine failures"
	homepage = "https://github.com/botnode/botnode"
	license  = "Apache-2.0"
)

// Release is what all packages of one version share.
type Release struct {
	Version string    // without a v
	Time    time.Time // of every file
	License []byte    // the licence's text
}

// System is a system that there is a release for, by Go's names and by those of the package managers.
type System struct {
	OS, Arch       string
	npmOS, npmArch string
	wheelPlatforms []string
}

// Systems are all systems that there is a release for. The binary for Linux is static, and so fits both C libraries.
// The oldest macOS is the oldest that Go supports.
var Systems = []System{
	{"linux", "amd64", "linux", "x64", []string{"manylinux2014_x86_64", "musllinux_1_1_x86_64"}},
	{"linux", "arm64", "linux", "arm64", []string{"manylinux2014_aarch64", "musllinux_1_1_aarch64"}},
	{"darwin", "amd64", "darwin", "x64", []string{"macosx_13_0_x86_64"}},
	{"darwin", "arm64", "darwin", "arm64", []string{"macosx_13_0_arm64"}},
	{"windows", "amd64", "win32", "x64", []string{"win_amd64"}},
	{"windows", "arm64", "win32", "arm64", []string{"win_arm64"}},
}

// SystemOf returns the system with a name such as linux/amd64.
func SystemOf(name string) (System, error) {
	for _, s := range Systems {
		if s.String() == name {
			return s, nil
		}
	}
	return System{}, fmt.Errorf("there is no release for %q, but for %v", name, Systems)
}

// String returns the system's name, such as linux/amd64.
func (s System) String() string { return s.OS + "/" + s.Arch }

// Program returns the name of botnode's binary on the system.
func (s System) Program() string {
	if s.OS == "windows" {
		return "botnode.exe"
	}
	return "botnode"
}
