package cli

import (
	"runtime/debug"
	"testing"
)

const testRelease = "0.6.0"

func TestProgramVersion(t *testing.T) {
	t.Parallel()
	revision := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef0123"}, {Key: "vcs.modified", Value: "true"}}
	for _, c := range []struct {
		path, version    string
		settings         []debug.BuildSetting
		program, library string
	}{
		{module, "v9.9.9", nil, testRelease, ""},
		{module, "(devel)", revision[:1], testRelease + "+0123456789ab", ""},
		{module, "(devel)", revision, testRelease + "+0123456789ab.dirty", ""},
		{module, "v0.0.0-20260102030405-0123456789ab", nil, testRelease + "+0123456789ab", ""},
		{"example.org/mybot", "v1.2.3", revision, "v1.2.3", testRelease},
		{"example.org/mybot", "v0.0.0-20260102030405-0123456789ab+dirty", revision, "0123456789ab+dirty", testRelease},
		{"example.org/mybot", "v1.2.4-0.20260102030405-0123456789ab", revision[:1], "0123456789ab", testRelease},
		{"example.org/mybot", "(devel)", revision[:1], "0123456789ab", testRelease},
		{"example.org/mybot", "(devel)", nil, "devel", testRelease},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Path: c.path, Version: c.version}, Settings: c.settings}
		if program, library := programVersion(info, testRelease); program != c.program || library != c.library {
			t.Errorf("%s %s: %s, %s; want %s, %s", c.path, c.version, program, library, c.program, c.library)
		}
	}
}

func TestLibraryVersionHasItsCommit(t *testing.T) {
	t.Parallel()
	info := &debug.BuildInfo{
		Main: debug.Module{Path: "example.org/mybot", Version: "v1.2.3"},
		Deps: []*debug.Module{{Path: module, Version: "v0.1.1-0.20260102030405-0123456789ab"}},
	}
	if _, library := programVersion(info, testRelease); library != testRelease+"+0123456789ab" {
		t.Errorf("the library's version is %s", library)
	}
}
