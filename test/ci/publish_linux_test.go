package ci

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func contents(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestWorkflowsOnlyCallScripts(t *testing.T) {
	command := regexp.MustCompile(`(?m)\brun: (.*)$`)
	oneScript := regexp.MustCompile(`^(?:make release|((?:\.ci|tools)/[a-z]+)(?: [^;&|]*)?)$`)
	for _, name := range []string{"push", "scheduled", "site", "tag"} {
		commands := command.FindAllStringSubmatch(contents(t, ".github/workflows/"+name+".yml"), -1)
		if len(commands) == 0 {
			t.Errorf("%s runs nothing", name)
		}
		for _, c := range commands {
			script := oneScript.FindStringSubmatch(c[1])
			if script == nil {
				t.Errorf("%s runs %q: move that into a script", name, c[1])
			} else if _, err := os.Stat(filepath.Join("../..", script[1])); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestScheduledWorkflowHasEachStepThatFitsIntoAJob(t *testing.T) {
	var steps []string
	for _, m := range regexp.MustCompile(`(?m)^step (\S+)`).FindAllStringSubmatch(contents(t, ".ci/scheduled"), -1) {
		steps = append(steps, m[1])
	}
	steps = slices.DeleteFunc(steps, func(step string) bool { return step == "workers" })
	want := "step: [" + strings.Join(steps, ", ") + "]"
	if !strings.Contains(contents(t, ".github/workflows/scheduled.yml"), want) {
		t.Errorf("scheduled.yml lacks the line %q", want)
	}
}

func TestReleaseIsBuiltWithTheNewestPatchOfGo(t *testing.T) {
	minor := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindStringSubmatch(contents(t, "go.mod"))[1]
	want := regexp.MustCompile(`go-version: "` + regexp.QuoteMeta(minor) + `"\s+check-latest: true`)
	if !want.MatchString(contents(t, ".github/workflows/tag.yml")) {
		t.Errorf("tag.yml doesn't match %s", want)
	}
}

// built adds the files of a release to the repository. The programs that would build or upload only print their
// arguments.
const built = `
mkdir -p dist tools deploy/docker
cp "$source"/tools/{publish,image} tools
cp "$source"/deploy/docker/Dockerfile deploy/docker
for program in gh npm docker go; do
	printf '#!/bin/sh\necho "ran %s $*"\n[ "$1" != save ] || echo image >"$3"\n[ "$1" != whoami ] || [ "$NPM_USER" ]\n' \
		$program >stubs/$program
	chmod +x stubs/$program
done
(cd dist && touch botnode-1.2.3.tgz botnode-linux-x64-1.2.3.tgz botnode-1.2.3.whl && sha256sum * >SHA256SUMS)
`

func TestOnlyWhatIsSetUpIsPublished(t *testing.T) {
	source, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	const withImage = "tools/image --dist >/dev/null; tools/image --dist >/dev/null; "
	const launcherLast = `linux-x64-1.2.3.tgz\n.*--tag latest ./dist/botnode-1.2.3.tgz\n$`
	for _, c := range []struct {
		script, want string
		code         int
	}{
		{"tools/publish github v1.2.3", "GH_TOKEN is not set", 2},
		{"tools/publish npm v1.2.3", "npm has no login", 2},
		{"IMAGE=a/b IMAGE_USER=u tools/publish image v1.2.3", "IMAGE_TOKEN is not set", 2},
		{"tools/publish mars v1.2.3", "unknown place", 2},
		{"GH_TOKEN=canary tools/publish github v1.2.4", "no release 1.2.4", 2},
		{"echo >dist/botnode-1.2.3.whl; GH_TOKEN=canary tools/publish github v1.2.3", "differs from its checksums", 2},
		{"rm dist/SHA256SUMS; tools/image --dist", "make release", 1},
		{withImage + "grep -c botnode_image.tar dist/SHA256SUMS", `^1\n$`, 0},
		{"GH_TOKEN=canary tools/publish github v1.2.3", "create v1.2.3 .*dist/SHA256SUMS.* --draft", 0},
		{"ACTIONS_ID_TOKEN_REQUEST_URL=canary tools/publish npm v1.2.3", launcherLast, 0},
		{"NPM_USER=anna tools/publish npm v1.2.3", launcherLast, 0},
		{"touch dist/botnode-1.2.3-rc.1.tgz; NPM_USER=anna tools/publish npm v1.2.3-rc.1", "--tag next", 0},
		{"tools/publish pypi v1.2.3 >/dev/null; ls bin/wheels", `^botnode-1.2.3.whl\n$`, 0},
		{withImage + "IMAGE=a/b IMAGE_USER=u IMAGE_TOKEN=canary tools/publish image v1.2.3", "push a/b:1.2.3", 0},
	} {
		out, code := run(t, "source='"+source+"'"+built+c.script)
		if code != c.code || !regexp.MustCompile(c.want).MatchString(out) {
			t.Errorf("`%s`: want exit code %d and %q, got %d:\n%s", c.script, c.code, c.want, code, out)
		}
		ranDespiteError := code != 0 && strings.Contains(out, "ran ")
		if ranDespiteError || strings.Contains(out, "canary") {
			t.Errorf("`%s` has run a program that it shouldn't, or has shown a token:\n%s", c.script, out)
		}
	}
}
