package setup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/internal/hosts/ssh"
)

func copyIn(from source) *dataCopy {
	return &dataCopy{source: from, data: []string{"data"}, files: []fileInfo{{name: "data/bot.db"}}}
}

// listed reads entries of the form "LIST STATE NAME [PM2_HOME]", all of the user me. The name - is another program's.
func listed(entries ...string) (old oldBot) {
	for _, entry := range entries {
		words := append(strings.Fields(entry), "")
		s := starter{list: words[0], user: "me", state: words[1], pm2Home: words[3]}
		if words[2] != "-" {
			s.name = strings.ReplaceAll(words[2], "_", " ")
			s.folder = "/srv/bot"
		}
		old.starters = append(old.starters, s)
	}
	return old
}

func lists(entries ...string) change {
	return on("a", func(m *machine) { m.oldBot = listed(entries...) })
}

func from(text string) change {
	return func(f *facts) {
		f.request.FromHere = text == here
		if text != here {
			f.request.From, _ = ParseFolder(text)
			f.bot.source = f.request.From
		}
	}
}

// inDocker takes the data from a folder that has the container bot-1, among some entries.
func inDocker(entries ...string) change {
	return func(f *facts) {
		from("old:/srv/bot")(f)
		f.oldAtFrom = listed(entries...)
		f.bot.docker = dockerProject{bot: "bot-1", folder: "/srv/bot", app: &pm2.App{}}
	}
}

func remembered(text string, pending bool) change {
	return func(f *facts) {
		f.known.From = text
		f.known.FromPending = pending
	}
}

func notBots(known string, given ...string) change {
	return func(f *facts) {
		f.known.NotBots = strings.Fields(known)
		f.request.NotBots = given
	}
}

func twoCopies(f *facts) {
	f.copies = []*dataCopy{copyIn(localFolder(".")), copyIn(&Folder{Host: ssh.Host{Name: "a"}, Dir: "/srv/my bot"})}
}

func TestThePlanOfAMove(t *testing.T) {
	const asMe = "log in there as me, and run: "
	runs := on("a", func(m *machine) { m.rivals = []rival{{pid: "7", folder: "/srv/bot", underPM2: true}} })
	for _, tt := range []struct {
		name, members string
		changes       []change
		cure          string // of the only problem, or "" if there is none
		has           string // a part of the plan
	}{
		{name: "runs under pm2", changes: []change{lists("daemon starts my_bot", "saved starts my_bot"), runs},
			cure: asMe + "pm2 stop 'my bot' && pm2 save", has: "still runs on a under pm2"},
		{name: "stopped, and not saved since", changes: []change{lists("daemon stopped bot", "saved starts bot")},
			cure: asMe + "pm2 stop bot && pm2 save", has: "at a reboot of a"},
		{name: "stopped and saved", changes: []change{lists("daemon stopped bot", "saved stopped bot", "former starts bot")}},
		{name: "stopped, and never saved", changes: []change{lists("daemon stopped bot")}},
		{name: "stopped, with a schedule", changes: []change{lists("daemon scheduled bot", "saved scheduled bot")},
			cure: asMe + "pm2 delete bot && pm2 save --force"},
		{name: "deleted, and not saved since", changes: []change{lists("daemon starts -", "saved starts -", "saved starts bot")},
			cure: asMe + "pm2 save --force"},
		{name: "pm2 is off, and has another program", changes: []change{lists("saved starts -", "saved starts bot")},
			cure: asMe + "pm2 resurrect && pm2 delete bot && pm2 save --force"},
		{name: "a PM2_HOME of its own", changes: []change{lists("daemon stopped bot", "saved starts bot /etc/.pm2")},
			cure: asMe + "export PM2_HOME=/etc/.pm2 && pm2 save --force"},
		{name: "only other programs", changes: []change{lists("daemon starts -", "saved starts -")}},
		{name: "an enabled unit", changes: []change{lists("system starts bot.service")},
			cure: asMe + "systemctl disable --now bot.service"},
		{name: "a user's unit", changes: []change{lists("user starts bot.service")},
			cure: asMe + "systemctl --user disable --now bot.service"},
		{name: "a name like an option", changes: []change{lists("user starts -H.service")},
			cure: asMe + "systemctl --user disable --now -- -H.service"},
		{name: "a container that restarts by itself", changes: []change{from(here), lists("docker starts bot-1")},
			cure: "log in there as root, and run: docker update --restart=no bot-1 && docker stop bot-1",
			has:  "the volumes and variables of the container bot-1 on a stay behind"},
		{name: "a stopped container", changes: []change{lists("docker stopped bot-1")}, has: "`docker compose up` on a",
			cure: "to take them, add --from a:/srv/bot; to go without them, add --accept bot-1"},
		{name: "a container beside pm2", changes: []change{inDocker("docker stopped bot-1", "saved stopped bot")},
			cure: "add all of these but that of today's bot, and keep any older bot off yourself: " +
				"--not-bot old:/srv/bot:bot --not-bot old:/srv/bot:bot-1"},
		{name: "the container has the data", changes: []change{
			inDocker("docker stopped bot-1", "saved stopped bot"), notBots("old:/srv/bot:bot"),
		}, has: "from old:/srv/bot: replicate data"},
		{name: "each program is named before the stop of any", changes: []change{on("a", func(m *machine) {
			m.rivals = []rival{{pid: "7", name: "bot.js"}, {pid: "8", name: "bot.js"}, {pid: "9", name: "web.js"}}
		})}, cure: rival{pid: "7"}.cure() + "\n" + rival{pid: "9"}.cure()},
		{name: "a disabled unit", changes: []change{lists("system stopped bot.service")}},
		{name: "on the host of --from", cure: asMe + "pm2 save --force", has: "reboot of old",
			changes: []change{from("old:bot"), func(f *facts) { f.oldAtFrom = listed("saved starts bot") }}},
		{name: "the host of --from is in the cluster", cure: asMe + "pm2 save --force",
			changes: []change{from("root@a:bot"), lists("saved starts bot"), func(f *facts) { f.oldAtFrom = f.at("a").oldBot }}},
		{name: "on this computer", cure: asMe + "pm2 save --force", has: "reboot of this computer",
			changes: []change{func(f *facts) { f.oldHere = listed("saved starts bot") }}},
		{name: "a later run", members: "a", changes: []change{lists("daemon stopped bot", "saved starts bot")},
			cure: asMe + "pm2 delete bot && pm2 save --force"},
		{name: "a later run beside a stopped entry", members: "a", changes: []change{lists("daemon stopped bot")},
			has: "`pm2 restart all` on a"},
		{name: "a refusal names the way out", changes: []change{lists("system starts web.service")},
			cure: asMe + "systemctl disable --now web.service", has: "add --not-bot a:/srv/bot:web.service"},
		{name: "it isn't the bot", members: "a", changes: []change{lists("saved starts web"), notBots("", "a:/srv/bot:web")},
			has: "write botnode-project.yaml"},
		{name: "that is remembered", members: "a", changes: []change{lists("saved starts web"), notBots("a:/srv/bot:web")},
			has: "a:/srv/bot:web isn't the bot"},
		{name: "that is taken back", changes: []change{lists("saved starts web"), notBots("a:/srv/bot:web", "")},
			cure: asMe + "pm2 save --force"},
		{name: "the bot beside it", changes: []change{lists("saved starts web", "saved starts bot"), notBots("a:/srv/bot:web")},
			cure: asMe + "pm2 resurrect && pm2 delete bot && pm2 save --force"},
		{name: "its namesake on another host", changes: []change{lists("saved starts web"), notBots(".:/srv/bot:web")},
			cure: asMe + "pm2 save --force"},

		{name: "two copies", changes: []change{twoCopies}, cure: "add --from 'a:/srv/my bot', or --from . for this folder"},
		{name: "this folder is chosen", changes: []change{twoCopies, from(".")}, has: "from this folder: replicate data"},
		{name: "the server is chosen", changes: []change{twoCopies, from("a:bot")}, has: "from a:bot: replicate data"},
		{name: "an interrupted run asks again", changes: []change{twoCopies, remembered("a:/srv/my bot", true)},
			cure: "add --from 'a:/srv/my bot', or --from . for this folder"},
		{name: "an earlier choice that isn't among the copies", changes: []change{twoCopies, remembered("old:bot", true)},
			cure: "add --from old:bot"},
		{name: "an empty folder", changes: []change{from("old:bot"), func(f *facts) { f.bot.files = nil }},
			cure: "name the folder in which the bot has run, or the paths of its data with --files PATH"},
		{name: "the same --from after an interruption", changes: []change{from("old:bot"), remembered("old:bot", true)},
			has: "from old:bot: replicate data"},
		{name: "the same --from after a success", members: "a", changes: []change{from("old:bot"), remembered("old:bot", false)}},
		{name: "the same --from . after a success", members: "a", changes: []change{from("."), remembered(".", false)}},
		{name: "a late --from .", members: "a", changes: []change{from("."), remembered("old:bot", false)},
			cure: "leave out --from. To replace the cluster's data with that folder's, then run: botnode files put data"},
		{name: "a deploy has overtaken --from", members: "a", changes: []change{from("."), remembered(".", true)},
			cure: "leave out --from. To replace the cluster's data with that folder's, then run: botnode files put data"},
		{name: "--from in a restore", changes: []change{from("."), restoring}, has: "the data of its backup",
			cure: "leave out --from. To replace the cluster's data with that folder's, then run: botnode files put data"},
		{name: "a late --from", members: "a", changes: []change{from("me@old:2222:my bot"), func(f *facts) {
			f.request.From.usesSudo = true
			f.bot.data = []string{"a.db", "missing.db"}
			f.bot.files = []fileInfo{{name: "a.db"}, {name: "a.db-wal"}}
		}}, cure: "leave out --from. To replace the cluster's data with that folder's, then run: old=$(mktemp -d) && " +
			`ssh -p 2222 me@old 'sudo tar -chf - --hard-dereference -C '\''my bot'\'' -- a.db a.db-wal' | ` +
			`tar -xf - -C "$old" && botnode files put a.db --from "$old"/a.db`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := world(tt.members, "a")
			for _, alter := range tt.changes {
				alter(f)
			}
			p := makePlan(f)
			var cures []string
			for _, each := range p.problems {
				cures = append(cures, each.cure)
			}
			if got := strings.Join(cures, "\n"); got != tt.cure {
				t.Errorf("the cures are\n%s, want\n%s", got, tt.cure)
			}
			if got := fmt.Sprint(p.steps, p.notes, p.problems); !strings.Contains(got, tt.has) {
				t.Errorf("the plan lacks %q: %s", tt.has, got)
			}
		})
	}
}

func TestTheNameOfAFileBeginsNoLine(t *testing.T) {
	var out strings.Builder
	r := &run{Options: Options{Out: &out}}
	r.printPlan(&plan{steps: []step{{text: "replicate a\n  cure: b.db"}}})
	if strings.Contains(out.String(), "\n  cure") {
		t.Error(out.String())
	}
}
