package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

// saveProjects fills a folder with bots' folders, and with a configuration folder that has the tokens of "mine".
func saveProjects(t *testing.T, root string) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, p := range map[string]struct{ id, hosts string }{
		"mine":    {"myproject", "root@a root@b"},
		"altered": {"myproject", "root@stranger root@b"},
		"forged":  {"myproject", "root@stranger"},
		"foreign": {"otherproject", "root@a"},
	} {
		hosts, err := ssh.ParseHosts(strings.Fields(p.hosts))
		check(err)
		file := project.File{Dir: filepath.Join(root, name), ID: p.id, Hosts: hosts}
		check(os.MkdirAll(filepath.Join(file.Dir, "src"), 0o700))
		check(file.Save())
	}
	check(os.Mkdir(filepath.Join(root, "broken"), 0o700))
	check(os.WriteFile(filepath.Join(root, "broken", project.FileName), []byte("id: myproject\nhosts: [-oX]"), 0o600))
	secrets := project.Secrets{
		Dir:   filepath.Join(root, "botnode", "myproject"),
		Hosts: []string{"root@a", "root@b"}, AdminToken: "admin", DeployToken: "deploy",
	}
	check(secrets.Save())
}

func TestWhereACommandSendsWhichToken(t *testing.T) {
	root := t.TempDir()
	saveProjects(t, root)
	const local = "http://127.0.0.1:7201"
	const token = "BOTNODE_ADMIN_TOKEN=own"
	for _, c := range []struct{ dir, env, line, want, says string }{
		{".", "", "status", local, ""},
		{"mine", "", "status", "ssh://root@a,root@b admin deploy", ""},
		{"mine/src", "", "status", "ssh://root@a,root@b admin deploy", ""},
		{"foreign", "", "deploy ../mine", "ssh://root@a,root@b admin deploy", ""},
		{"mine", "", "deploy ../foreign", "", "has no tokens"},

		{"mine", "", "status --http " + local, local, ""},
		{"mine", "BOTNODE_HTTP=127.0.0.1:1", "status", "127.0.0.1:1", ""},
		{"mine", token, "status", local + " own", ""},
		{"broken", "", "status --http " + local, local, ""},

		{".", token + " BOTNODE_HTTP=ssh://ci@a,ssh://ci@b/", "deploy", "ssh://ci@a,ci@b own", ""},
		{"mine", "", "status --http ssh://root@b", "ssh://root@b admin deploy", ""},
		{"mine", "", "status --http ssh://root@b,root@stranger", "ssh://root@b,root@stranger", ""},
		{"mine", "", "status --http ssh://-oX", "", "invalid host"},

		{"mine", "", "status --http ssh://root@b/1", "ssh://root@b admin deploy", ""},
		{"mine", "", "status --http ssh://root@b/2", "ssh://root@b/2", ""},
		{".", token + " BOTNODE_HTTP=ssh://ci@a/2,ci@b:22/3/", "deploy", "ssh://ci@a/2,ci@b:22/3 own", ""},
		{"mine", "", "status --http ssh://root@b/100", "", "invalid instance"},

		{"altered", "", "status", "ssh://root@b admin deploy", "lists root@stranger"},
		{"forged", "", "status", "", "lists root@stranger"},
		{"forged", token, "status", local + " own", ""},
		{"foreign", "", "status", "", "has no tokens"},
		{"broken", "", "status", "", "invalid host"},

		{"mine", "", "leave", "", "acts on one node"},
		{"altered", "", "leave", "", "acts on one node"},
		{"mine", "", "init", "", "acts on one node"},
		{"mine", "", "join 10.0.0.1:7101", "", "acts on one node"},
		{"mine", "", "leave --http ssh://root@b", "ssh://root@b admin deploy", ""},
	} {
		t.Run(c.dir+" "+c.env+" "+c.line, func(t *testing.T) {
			t.Chdir(filepath.Join(root, c.dir))
			env := map[string]string{"XDG_CONFIG_HOME": root}
			for pair := range strings.FieldsSeq(c.env) {
				name, value, _ := strings.Cut(pair, "=")
				env[name] = value
			}
			var said strings.Builder
			a := newApp(Options{Args: strings.Fields(c.line), Stderr: &said, LookupEnv: func(name string) (string, bool) {
				return env[name], env[name] != ""
			}})
			got := ""
			cmd, _, _ := a.root.Find(a.o.Args)
			cmd.RunE = func(cmd *cobra.Command, args []string) error {
				to, err := a.FindTarget(cmd, args)
				got = strings.TrimSpace(to.String() + " " + to.Token + " " + to.DeployToken)
				return err
			}
			a.exit(a.root.ExecuteC())
			if got != c.want {
				t.Errorf("the target is %q, want %q", got, c.want)
			}
			if !strings.Contains(said.String(), c.says) || (said.Len() == 0) != (c.says == "") {
				t.Errorf("it says %q, want %q", said.String(), c.says)
			}
		})
	}
}

func TestASecondBotIsNamedAndReachedAtItsOwnInstance(t *testing.T) {
	root := t.TempDir()
	saveProjects(t, root)
	secrets := project.Secrets{
		Dir: filepath.Join(root, "botnode", "otherproject"), Hosts: []string{"root@a/2"}, AdminToken: "other",
		BotName: "Tickets\x1b", Folder: "/first",
	}
	if err := secrets.Save(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ dir, line, want, says string }{
		{"foreign", "status", "ssh://root@a/2 other", `bot: Tickets\x1b, set up from /first`},
		{"foreign", "status --http ssh://root@a", "ssh://root@a/2 other", "bot: Tickets"},
		{"foreign", "status --http ssh://root@a/1", "ssh://root@a ", ""},
		{"mine", "status", "ssh://root@a,root@b admin", "bot: the one on root@a, root@b"},
		{".", "status", "http://127.0.0.1:7201 ", "one of your bots: the one on root@a, root@b; Tickets"},
	} {
		t.Chdir(filepath.Join(root, c.dir))
		var said strings.Builder
		env := environOf(map[string]string{"XDG_CONFIG_HOME": root}, nil)
		a := newApp(Options{Args: strings.Fields(c.line), Stderr: &said, LookupEnv: env})
		got := ""
		cmd, _, _ := a.root.Find(a.o.Args)
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			to, err := a.FindTarget(cmd, args)
			got = to.String() + " " + to.Token
			a.Target = to
			return cmp.Or(err, a.WithOwnBots(errs.ErrUnreachable))
		}
		a.exit(a.root.ExecuteC())
		if got != c.want || !strings.Contains(said.String(), c.says) {
			t.Errorf("%s in %s goes to %q and says %q, want %q and %q", c.line, c.dir, got, &said, c.want, c.says)
		}
	}
}
