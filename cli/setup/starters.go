package setup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/base/shellword"
)

// This file reads what pm2, systemd and Docker know of the bot, and says how to keep them from starting it.

// oldBot is what a machine has of the bot outside of a cluster.
type oldBot struct {
	rivals   []rival
	starters []starter
	// machineID tells the machine that was searched, by whichever name ssh has reached it. It may be "".
	machineID string
}

// rival is a process that seems to run the bot outside of the cluster.
type rival struct {
	pid, name, folder string
	underPM2          bool
	// inContainer says that name is that of a Docker container, and folder that of its project on the host.
	inContainer bool
}

// The lists in which scripts/starters.sh finds the bot.
const (
	pm2Daemon   = "daemon" // what `pm2 list` shows
	pm2Saved    = "saved"  // what `pm2 resurrect` reads at a boot
	pm2Former   = "former" // the list before the last `pm2 save`, which starts nothing
	systemUnits = "system"
	userUnits   = "user"
	containers  = "docker"
)

// The states of a starter.
const (
	stateStopped = "stopped"
	// stateScheduled is that of pm2's cron_restart, which also starts a stopped program.
	stateScheduled = "scheduled"
)

// starter is an entry in a list of pm2, a unit of systemd, or a container.
type starter struct {
	list, user string
	pm2Home    string // "" for the user's usual one
	state      string
	// name and folder are empty if the entry is another program's.
	name, folder string
}

// readOldBot reads the lines of scripts/rivals.sh and scripts/starters.sh.
func readOldBot(output string) (old oldBot) {
	old.machineID = strings.Join(valuesOf(output, "machine"), " ")
	for line := range strings.Lines(output) {
		line = strings.TrimSuffix(line, "\n")
		if words := strings.SplitN(line, "\t", 5); len(words) == 5 && words[0] == "rival" {
			old.rivals = append(old.rivals, rival{
				pid: words[1], underPM2: words[2] == "pm2", inContainer: words[2] == containers,
				name: words[3], folder: words[4],
			})
		}
		if words := strings.SplitN(line, "\t", 7); len(words) == 7 && words[0] == "starter" {
			old.starters = append(old.starters, starter{
				list: words[1], user: words[2], pm2Home: words[3], state: words[4], name: words[5], folder: words[6],
			})
		}
	}
	return old
}

// entryName returns the value of --not-bot for a process, an entry of pm2 or a unit. id is the host's nodeName, or
// here.
func entryName(id, folder, name string) string { return id + ":" + folder + ":" + name }

// notBotHint completes a refusal because of an entry.
func notBotHint(id, folder, name string) string {
	return "if that isn't the bot, add --not-bot " + shellword.Quote(entryName(id, folder, name))
}

// without returns what is left if the entries that notBots names are other programs, and the names that it has met.
func (o *oldBot) without(id string, notBots []string) (rest *oldBot, met []string) {
	isOther := func(folder, name string) bool {
		entry := entryName(id, folder, name)
		if slices.Contains(notBots, entry) && !slices.Contains(met, entry) {
			met = append(met, entry)
		}
		return slices.Contains(met, entry)
	}
	rest = &oldBot{starters: slices.Clone(o.starters)}
	rest.rivals = slices.DeleteFunc(slices.Clone(o.rivals), func(r rival) bool { return isOther(r.folder, r.name) })
	for i, s := range rest.starters {
		if isOther(s.folder, s.name) {
			rest.starters[i].name = ""
			rest.starters[i].folder = ""
		}
	}
	return rest, met
}

// folders returns the folders in which the bot runs or has run. One may be there twice.
func (o *oldBot) folders() (folders []string) {
	for _, r := range o.rivals {
		folders = append(folders, r.folder)
	}
	for _, s := range o.starters {
		folders = append(folders, s.folder)
	}
	return slices.DeleteFunc(folders, func(folder string) bool { return folder == "" || folder == "/" })
}

// startsBot reports whether the entry runs the bot, or will without anybody's command. A saved list counts even if no
// unit resurrects it, since a crontab or an init script may.
func (s starter) startsBot() bool {
	return s.name != "" && s.list != pm2Former && s.state != stateStopped
}

// danger says what an entry that starts the bot does on a host.
func (s starter) danger(where string) string {
	switch {
	case s.list == pm2Daemon && s.state == stateScheduled:
		return fmt.Sprintf("pm2 starts the bot on %s by a schedule, as %s in %s", where, s.name, s.folder)
	case s.list == pm2Daemon:
		return fmt.Sprintf("the bot still runs on %s under pm2, as %s in %s", where, s.name, s.folder)
	case s.list == containers:
		return fmt.Sprintf("Docker runs the bot on %s, or would start it again, as %s of %s", where, s.name, s.folder)
	case s.list == pm2Saved:
		return fmt.Sprintf("pm2 would start the bot again at a reboot of %s, as %s in %s", where, s.name, s.folder)
	}
	return fmt.Sprintf("systemd would start the bot again at a reboot of %s, as %s in %s", where, s.name, s.folder)
}

// cureOf says how to keep an entry from starting the bot. With keep, pm2 is to keep the entry if it can, so that the
// next run finds the bot's folder by it.
func (o *oldBot) cureOf(s starter, keep bool) string {
	var commands []string
	name := operand(s.name)
	isLoaded := func(other starter) bool { return other.name == s.name }
	isScheduled := func(other starter) bool { return isLoaded(other) && other.state == stateScheduled }
	loaded := o.listBeside(s, pm2Daemon)
	hasOthers := slices.ContainsFunc(o.listBeside(s, pm2Saved), func(other starter) bool { return other.name == "" })
	switch {
	case s.list == containers:
		return cureOfContainer(s.name)
	case s.list == systemUnits:
		commands = []string{"systemctl disable --now " + name}
	case s.list == userUnits:
		commands = []string{"systemctl --user disable --now " + name}
	case slices.ContainsFunc(loaded, isLoaded) && keep && !slices.ContainsFunc(loaded, isScheduled):
		commands = []string{"pm2 stop " + name, "pm2 save"}
	case slices.ContainsFunc(loaded, isLoaded):
		commands = []string{"pm2 delete " + name, "pm2 save --force"}
	case len(loaded) == 0 && hasOthers: // a save alone would take the user's other programs off the list
		commands = []string{"pm2 resurrect", "pm2 delete " + name, "pm2 save --force"}
	default:
		commands = []string{"pm2 save --force"}
	}
	if s.pm2Home != "" {
		commands = slices.Insert(commands, 0, "export PM2_HOME="+shellword.Quote(s.pm2Home))
	}
	return fmt.Sprintf("log in there as %s, and run: %s", s.user, strings.Join(commands, " && "))
}

// listBeside returns a list of the pm2 that has the entry s.
func (o *oldBot) listBeside(s starter, list string) []starter {
	return slices.DeleteFunc(slices.Clone(o.starters), func(other starter) bool {
		return other.list != list || other.user != s.user || other.pm2Home != s.pm2Home
	})
}

// cureOfContainer keeps the container, by which the next run finds its volumes and variables.
func cureOfContainer(name string) string {
	return fmt.Sprintf("log in there as root, and run: docker update --restart=no %[1]s && docker stop %[1]s",
		operand(name))
}

// cure is for a process whose entry hasn't been found.
func (r rival) cure() string {
	if r.inContainer {
		return cureOfContainer(r.name)
	}
	if r.underPM2 {
		return "stop it there, also for the next boot: pm2 stop NAME && pm2 save"
	}
	return "stop it there, also for the next boot; `systemctl status " + r.pid + "` shows what has started it"
}

// operand is shellword.Quote for the last word of a command, which must not be taken for an option.
func operand(text string) string {
	if strings.HasPrefix(text, "-") {
		return "-- " + shellword.Quote(text)
	}
	return shellword.Quote(text)
}
