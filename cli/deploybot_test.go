package cli

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/deploy"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/operator/errs"
)

func TestADeployWithAnotherBotsTokenAsks(t *testing.T) {
	idOf := func(n int) string { return fmt.Sprint("100000000000000000", n) }
	token := func(n int) string {
		return base64.RawStdEncoding.EncodeToString([]byte(idOf(n))) + ".Secret." + strings.Repeat("x", 38)
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.Status{Bots: []api.Bot{{UserID: idOf(2)}}})
	}))
	defer node.Close()
	vars := env(map[string]string{"XDG_CONFIG_HOME": t.TempDir()})
	secrets, err := (&project.File{ID: "abcdefgh"}).Secrets(vars)
	must(t, err)
	secrets.BotToken = token(1)
	must(t, secrets.Save())
	first := t.TempDir()
	copied := t.TempDir()
	for i, tt := range []struct {
		dir, file, typed string
		yes, refused     bool
		says             string
	}{
		{dir: t.TempDir(), file: "ecosystem.config.js=env: { TOKEN: '" + token(3) + "' }", refused: true,
			says: "--yes"},
		{dir: first, file: ".env=A=1"},
		{dir: first, file: ".env=TOKEN=" + token(1) + "reset\nTEST_TOKEN=" + token(3)},
		{dir: first, file: ".env=TOKEN=" + token(2)}, // the cluster has been given this bot since
		{dir: first, file: ".env=# TOKEN=" + token(1) + "\nTOKEN=" + token(3), refused: true, says: "pass --yes"},
		{dir: first, typed: "n\n", refused: true, says: "delete botnode-project.yaml in this folder"},
		{dir: first, typed: "y\n", says: "[y/n]"},
		{dir: first},
		{dir: first, file: ".env=TOKEN=" + token(4), refused: true, says: ".env has"},
		{dir: copied, file: `config.json={"token": "` + token(3) + `"}`, refused: true, says: "config.json has"},
		{dir: copied, yes: true},
		{dir: copied},
	} {
		writeInto(t, tt.dir, project.FileName+"=id: abcdefgh\nhosts: [a]\n")
		if tt.file != "" {
			writeInto(t, tt.dir, tt.file)
		}
		var out strings.Builder
		a := newApp(Options{Stdout: &out, Stderr: &out, LookupEnv: vars})
		a.Target.BotFolder = tt.dir
		plan := deploy.Plan{Printer: a.Printer}
		if tt.typed != "" {
			plan.Answers = bufio.NewReader(strings.NewReader(tt.typed))
		}
		err := deploy.CodeCommands{Caller: a.Caller}.ConfirmBot(t.Context(), &api.Client{BaseURL: node.URL}, &plan, tt.yes)
		said := fmt.Sprint(out.String(), err, errs.Hint(err))
		if (err != nil) != tt.refused || !strings.Contains(said, tt.says) || strings.Contains(said, ".Secret.") {
			t.Errorf("step %d: %s", i, said)
		}
	}
}

func TestADeployFromAnotherProjectIsRefused(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		other := t.TempDir()
		writeInto(t, b.dir, project.FileName+"=id: firstbot\nhosts: [a]\n")
		writeInto(t, other, project.FileName+"=id: secondbot\nhosts: [a]\n", "bot.js=other", "config.json={}")
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		b.run("deploy --secrets "+other, 1, "nothing was changed", "id firstbot, and .* has secondbot", "BOTNODE_HTTP")
		b.during(b.serves(2, 1), "deploy "+b.dir, 0, "release 2 serves")
		b.during(b.serves(3, 2), "deploy --yes "+other, 0, "release 3 serves")
		b.run("deploy "+b.dir, 1, "id secondbot, and .* has firstbot")
	})
}

func TestOtherChangesFromAnotherProjectAreRefused(t *testing.T) {
	other := t.TempDir()
	writeInto(t, other, project.FileName+"=id: secondbot\nhosts: [a]\n", ".env=A=1")
	t.Chdir(other)
	onDeployBed(t, func(b *deployBed) {
		writeInto(t, b.dir, project.FileName+"=id: firstbot\nhosts: [a]\n")
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		for _, command := range []string{"files put .env", "env set A=1", "env import .env", "rollback"} {
			b.run(command, 1, "nothing was changed", "id firstbot, and .* has secondbot", "outside of this folder")
		}
		writeInto(t, other, project.FileName+"=id: firstbot\nhosts: [a]\n")
		b.run("env set --no-restart A=1", 0, "at its next start")
	})
}

func TestNothingIsChangedWhileTheProjectCannotBeChecked(t *testing.T) {
	dir := t.TempDir()
	writeInto(t, dir, project.FileName+"=id: secondbot\nhosts: [a]\n", ".env=A=1")
	t.Chdir(dir)
	node := http.NewServeMux()
	node.Handle("/v1/releases/sums", failing(http.StatusServiceUnavailable, "no_quorum"))
	node.Handle("/", failing(http.StatusConflict, "refused")) // a command that goes on exits with 1
	for _, command := range []string{"files put .env", "env set A=1", "rollback"} {
		code, _, errOut := runAgainst(t, node, "", strings.Fields(command)...)
		if code != errs.ExitUnknown || !strings.Contains(errOut, "no_quorum") {
			t.Errorf("%s: exit code %d: %s", command, code, errOut)
		}
	}
}
