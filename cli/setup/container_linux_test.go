package setup

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/template"

	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Under the name docker, this program answers from the containers in $CONTAINERS. test/live asks a real engine.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) != "docker" {
		os.Exit(m.Run())
	}
	var all []any
	_ = json.Unmarshal([]byte(os.Getenv("CONTAINERS")), &all) // the test then finds none
	switch os.Args[1] {
	case "ps":
		for i := range all {
			fmt.Println(i)
		}
	case "diff":
		i, _ := strconv.Atoi(os.Args[2]) // ps has printed it
		if described, _ := all[i].(map[string]any); described["Diff"] != nil {
			fmt.Println(described["Diff"])
		}
	case "inspect":
		asJSON := func(v any) (string, error) {
			text, err := json.Marshal(v)
			return string(text), err
		}
		format := template.Must(template.New("").Funcs(template.FuncMap{"json": asJSON}).Parse(os.Args[3] + "\n"))
		i, _ := strconv.Atoi(os.Args[4]) // ps has printed it
		if err := format.Execute(os.Stdout, all[i]); err != nil {
			panic(err)
		}
	}
}

// withDocker gives the machine an engine with some containers.
func withDocker(t *testing.T, containers ...string) {
	bin := t.TempDir()
	self, _ := os.Executable() // the links fail too
	for name, program := range map[string]string{"docker": self, "dockerd": "/bin/sh"} {
		if err := os.Symlink(program, filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	engine := exec.CommandContext(t.Context(), filepath.Join(bin, "dockerd"))
	if _, err := engine.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := engine.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = engine.Wait() }) // the context has killed it
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	t.Setenv("CONTAINERS", "["+strings.Join(containers, ",")+"]")
}

// inspected describes a container of the project in a folder. state is "STATUS POLICY".
func inspected(name, folder, state, command string, env []string, mounts ...dockerMount) string {
	status, policy, _ := strings.Cut(state, " ")
	type object = map[string]any
	var described []object
	for _, m := range mounts {
		described = append(described,
			object{"Type": m.Type, "Name": m.Name, "Source": m.Source, "Destination": m.Destination})
	}
	text, _ := json.Marshal(object{ // all of it can be encoded
		"Name": "/" + name, "Path": "docker-entrypoint.sh", "Args": strings.Fields(command), "Mounts": described,
		"State": object{"Status": status, "Pid": 7}, "HostConfig": object{"RestartPolicy": object{"Name": policy}},
		"Config": object{
			"Env": env, "WorkingDir": "/app", "Labels": object{"com.docker.compose.project.working_dir": folder},
		},
	})
	return string(text)
}

func volume(name, source, destination string) dockerMount {
	return dockerMount{Type: "volume", Name: name, Source: source, Destination: destination}
}

func bind(source, destination string) dockerMount {
	return dockerMount{Type: "bind", Source: source, Destination: destination}
}

const containerToken = "M12345678901234567890123.Secret.123456789012345678901234567"

func TestVolumesAndVariablesComeAlong(t *testing.T) {
	volumes := folderWith(t, map[string]string{"a/bot.db": "live", "a/bot.db-wal": "newest", "b/count.json": "7"})
	old := serverWith(t, map[string]string{"bot.js": "code", "compose.yaml": "", "data/hidden.db": "outdated"})
	env := []string{"TOKEN=" + containerToken, "COUNT=/state/count.json", "GREETING=hello", "PATH=/bin"}
	withDocker(t, inspected("old-bot-1", old.Dir, "exited always", "node bot.js", env,
		volume("old_data", volumes+"/a", "/app/data"), volume("old_state", volumes+"/b", "/state")))
	r := &run{secrets: &project.Secrets{}}
	r.Options = Options{Dir: folderWith(t, map[string]string{"bot.js": "code"}), From: old, Command: botCommand}
	b, err := r.readFolder(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	set, err := old.load(t.Context(), b.data)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, name := range set.Paths() {
		got = append(got, name+"="+textOf(set, name))
	}
	want := []string{"data=", "data/bot.db=live", "data/bot.db-wal=newest", "volumes/state=", "volumes/state/count.json=7"}
	if !slices.Equal(got, want) {
		t.Errorf("of %v, it takes %v, want %v", b.data, got, want)
	}
	wantEnv := "map[COUNT:./volumes/state/count.json GREETING:hello TOKEN:" + containerToken + " TZ:UTC]"
	if got := fmt.Sprint(b.former.app.Env); got != wantEnv || b.former.token != containerToken {
		t.Errorf("the variables are %s, and the token is %q", got, b.former.token)
	}
}

func TestTheScriptFindsTheBotsContainers(t *testing.T) {
	old := serverWith(t, map[string]string{})
	env := []string{"TOKEN=" + containerToken}
	settings := folderWith(t, map[string]string{"bot.toml": "token = '" + containerToken + "'"})
	withDocker(t,
		inspected("crashing", old.Dir, "restarting unless-stopped", "npm start", nil),
		inspected("at-boot", old.Dir, "exited always", "./start", []string{"PYTHON_VERSION=3"}),
		inspected("stopped", "/elsewhere", "exited unless-stopped", "node bot.js", env),
		inspected("database", old.Dir, "running always", "postgres", nil),
		inspected("compiled", "/elsewhere", "running no", "/bot", env),
		inspected("with-a-file", "/elsewhere", "exited no", "/bot", nil, bind(settings+"/bot.toml", "/bot.toml")),
		inspected("another-bot", "/elsewhere", "running always", "node bot.js", nil))
	out, err := old.look(t.Context(), script("rivals", "starters")+`old_folder=$1; containers`, botOf(containerToken)+".\n")
	if err != nil {
		t.Fatal(err)
	}
	found := readOldBot(strings.ReplaceAll(out, old.Dir, "@"))
	want := "[{7 crashing @ false true} {7 compiled /elsewhere false true}] " +
		"[{docker root  starts crashing @} {docker root  starts at-boot @} {docker root  stopped stopped /elsewhere} " +
		"{docker root  starts compiled /elsewhere} {docker root  stopped with-a-file /elsewhere}]"
	if got := fmt.Sprint(found.rivals, found.starters); got != want || strings.Contains(out, "Secret") {
		t.Errorf("got %s, want %s, from:\n%s", got, want, out)
	}
}

func TestWhatAProjectOfDockerHas(t *testing.T) {
	bot := func(name string, env []string, mounts ...dockerMount) string {
		return "starter\tdocker\troot\t\tstopped\t" + name + "\t/srv/bot\n" +
			"container " + inspected(name, "/srv/bot", "exited no", "node bot.js", env, mounts...) + "\n"
	}
	for name, tt := range map[string]struct{ output, mounts, has string }{
		"the folder itself": {output: bot("b", nil, bind("/srv/bot", "/app"), volume("x", "/v", "/app/node_modules"))},
		"a folder under another name": {
			output: bot("b", nil, bind("/srv/bot/db", "/app/data")), mounts: "{data /srv/bot/db}",
		},
		"a volume as the working folder": {output: bot("b", nil, volume("x", "/v", "/app")), mounts: "{ /v}"},
		"a folder of the project elsewhere": {
			output: bot("b", []string{"DB=/data/a.db"}, bind("/srv/bot/db", "/data")), has: "DB:./db/a.db",
		},
		"a socket": {
			output: bot("b", nil, bind("/run/d.sock", "/d.sock")) + "special /run/d.sock\n", has: "--leave volumes/d.sock",
		},
		"a port that nothing declares": {output: bot("b", nil) + "listens /b 00000000:0BB8\n", has: "--accept 3000"},
		"ports on loopback": {output: bot("b", nil) + "listens /b 0B00007F:A001\n" +
			"listens /b 00000000000000000000000001000000:0BB8\n", has: "problems []"},
		"the image's zone": {output: bot("b", nil) + "localtime /b /usr/share/zoneinfo/Asia/Tokyo\n", has: "TZ:Asia/Tokyo"},
		"the host's zone": {
			output: bot("b", nil, bind("/etc/localtime", "/etc/localtime")) + "zone Europe/Oslo\n", has: "TZ:Europe/Oslo",
		},
		"a zone of its own":     {output: bot("b", []string{"TZ=Asia/Seoul"}), has: "TZ:Asia/Seoul"},
		"a zone without a name": {output: bot("b", nil) + "localtime /b JST-9\n", has: "--accept TZ"},
		"a diff that fails":     {output: bot("b", nil) + "written /b /\n", has: "--accept b"},
		"a volume of a driver":  {output: bot("b", nil, volume("x", "/v", "/app/d")) + "detached x\n", mounts: "{d }"},
		"a database beside it": {
			output: bot("b", nil) + "container " + inspected("db", "", "", "", nil, volume("pg", "/v", "/pg")),
			has:    "db stays behind, with pg at /pg",
		},
		"two that may be the bot": {output: bot("a", nil) + bot("b", nil), has: "--not-bot old:/srv/bot:a"},
		"after compose down":      {output: "compose bot\nvolume bot_data\n", has: "has the volumes bot_data"},
		"an engine that is off":   {output: "compose bot\ninstalled docker\n", has: "--accept compose"},
		"a host without Docker":   {output: "compose bot\n", has: "problems []"},
	} {
		folder, _ := ParseFolder("old:/srv/bot") // it is well-formed
		d, err := projectOf("folder /srv/bot\n"+tt.output, folder, choices{})
		d.checkSettings(dotEnv, fileset.Set{})
		said := fmt.Sprint(d.app, d.notes, "problems ", d.problems)
		mounts := strings.ReplaceAll(fmt.Sprint(d.mounts), " <nil>", "")
		if err != nil || mounts != "["+tt.mounts+"]" || !strings.Contains(said, tt.has) {
			t.Errorf("%s: %v, the mounts %s, and %s", name, err, mounts, said)
		}
	}
}

func TestAVolumeThatCanNotBeReadIsNotPassedOver(t *testing.T) {
	old := serverWith(t, map[string]string{"bot.js": "code"})
	old.mounts = []mount{{path: "data", dir: old.Dir + "/missing"}}
	f := world("", "a")
	f.request.From = old
	f.request.Dir = folderWith(t, map[string]string{"bot.js": "code"})
	var err error
	if f.bot, err = readBotFolder(t.Context(), &f.request); err != nil {
		t.Fatal(err)
	}
	f.bot.isSaved = true
	if got := fmt.Sprint(makePlan(f).problems); !strings.Contains(got, "add --leave data") {
		t.Errorf("the problems are %s", got)
	}
}
