package setup

import (
	"crypto/rand"
	"encoding/json"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/botnode/botnode/deploy"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/hosts/instance"
	"github.com/botnode/botnode/internal/system/crash"
)

// unitPath is where systemd lets a unit find programs.
const unitPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"

// recordFile is the name of the file with a record, in the instance's folder of settings.
const recordFile = "setup.json"

// record is all that a node's files are made from. A host keeps it in recordFile once the node has been started with
// those files. So the host needs a restart exactly if its record differs from the one that it should have.
type record struct {
	Bot      string            `json:"bot"` // see botOf
	ID       string            `json:"id"`
	Addr     string            `json:"addr"`    // the IP address at which the others reach the node
	Listen   string            `json:"listen"`  // the IP address on which it listens
	Command  []string          `json:"command"` // for the releases that have none
	Settings map[string]string `json:"settings,omitempty"`
	// HoldRules is the value of --hold-rules, or 0. It is no reason for a restart, since it loses its effect by itself.
	HoldRules uint64 `json:"hold_rules,omitempty"`
	// Version and Committed describe the binary that setup has installed.
	Version   string    `json:"version"`
	Committed time.Time `json:"committed,omitzero"`
	// Go is set for a bot of the Go framework. It has no Command, and its Version is the name of its build.
	Go *goRecord `json:"go,omitempty"`
	// instance isn't saved, since the file's folder tells it.
	instance instance.Instance
}

// changesFrom names what a node with the record old would get by a restart.
func (c *record) changesFrom(old *record) (changes []string) {
	if c.Addr != old.Addr {
		changes = append(changes, "the address "+c.Addr)
	}
	if !slices.Equal(c.Command, old.Command) {
		changes = append(changes, "the command `"+shellword.Join(c.Command)+"`")
	}
	names := slices.Concat(slices.Collect(maps.Keys(c.Settings)), slices.Collect(maps.Keys(old.Settings)))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if c.Settings[name] != old.Settings[name] {
			changes = append(changes, "a change of "+name) // the value may be a secret
		}
	}
	return changes
}

// files returns what scripts/install.sh installs, but for the binary.
func (c *record) files() map[string][]byte {
	text, _ := json.Marshal(c) // all fields can be encoded
	return map[string][]byte{
		"botnode.service": []byte(c.forInstance(deploy.Service)),
		"worker.conf":     []byte(c.dropIn()),
		"botnode.env":     []byte(c.environment()),
		"admin-token":     []byte(rand.Text() + "\n"), // for a host that has none yet
		recordFile:        text,
	}
}

// forInstance puts the instance's names into the lines of a packaged unit file. Each instance has a whole unit of its
// own, and no template, since the bots of a host may have different versions of botnode.
func (c *record) forInstance(unit string) string {
	in := c.instance
	if in.IsFirst() {
		return unit
	}
	return strings.NewReplacer(
		"=botnode start", "="+in.Binary()+" start",
		"=botnode\n", "="+in.Name()+"\n",
		"Description=botnode:", "Description="+in.Name()+":",
		"=/etc/botnode/", "="+in.SettingsDir()+"/",
		"=/opt/bot\n", "="+in.BotDir()+"\n",
	).Replace(withoutComments(unit))
}

const overwritten = "# Written by `botnode setup`, which overwrites any change here.\n"

// dropIn returns the packaged drop-in, with the bot's command and the folders that the node writes to.
func (c *record) dropIn() string {
	words := []string{c.binary(), "start"}
	if c.Go == nil {
		words = append(words, "--")
	}
	for _, word := range c.Command {
		words = append(words, unitWord(word))
	}
	var text strings.Builder
	for line := range strings.Lines(c.forInstance(withoutComments(deploy.WorkerDropIn))) {
		if strings.HasPrefix(line, "ExecStart=") && line != "ExecStart=\n" {
			line = "ExecStart=" + strings.Join(words, " ") + "\n"
		}
		text.WriteString(line)
	}
	text.WriteString("ReadWritePaths=" + c.instance.BotDir() + " " + c.instance.BackupDir() + "\n")
	if c.Go != nil {
		text.WriteString(goDropIn + "[Unit]\nDescription=build " + c.Go.Build.Name + "\n")
	}
	return overwritten + text.String()
}

// goDropIn has a bot in Go restarted after a plain panic, which prints one stack and exits with 2. After an end that
// leaves no output of a crash, as with log.Fatal or a lack of memory, it gives the next process a line for its errors.
const goDropIn = `Environment=GOTRACEBACK=single
RestartPreventExitStatus=
ExecStopPost=-/bin/sh -c 'file=$$STATE_DIRECTORY/` + crash.FileName + `; ` +
	`[ "$$SERVICE_RESULT" = success ] || [ -s "$$file" ] || ` +
	`echo "its process has ended ($$SERVICE_RESULT $$EXIT_STATUS); botnode logs has its last output" >"$$file"'
`

// binary returns the path of the node's program.
func (c *record) binary() string {
	if c.Go != nil {
		return buildPath(c.instance, c.Go.sum())
	}
	return c.instance.Binary()
}

// unitWord makes a text one word of a unit's command line, in which systemd expands nothing.
func unitWord(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`, `$`, `$$`).Replace(text) + `"`
}

// environment returns the unit's EnvironmentFile.
func (c *record) environment() string {
	vars := map[string]string{}
	maps.Copy(vars, c.Settings)
	maps.Copy(vars, c.ownVariables())
	if c.Go != nil {
		delete(vars, "BOTNODE_ACCEPT_DEPLOYS") // that is for a worker's code
		vars["BOTNODE_DEPLOYED_AS"] = c.Go.Build.Name
		vars["BOTNODE_SECRET_ENV"] = strings.Join(slices.Sorted(maps.Keys(botVariables(c.Settings))), ",")
	}
	if c.HoldRules != 0 {
		vars["BOTNODE_HOLD_RULES"] = strconv.FormatUint(c.HoldRules, 10)
	}
	return overwritten + "# To set a variable on all nodes, run `botnode setup --node-env NAME=VALUE`.\n" +
		environmentText(vars)
}

// environmentText writes variables as systemd reads them.
func environmentText(vars map[string]string) string {
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		text.WriteString(name + `="` + quote.Replace(vars[name]) + "\"\n")
	}
	return text.String()
}

// ownVariables are the settings that setup decides. There is no --join and no --bootstrap among them: a node that has
// lost its disk waits for setup, and never makes a cluster by itself.
func (c *record) ownVariables() map[string]string {
	return map[string]string{
		"BOTNODE_ID":               c.ID,
		"BOTNODE_CLUSTER_ADDR":     net.JoinHostPort(c.Listen, c.instance.ClusterPort()),
		"BOTNODE_ADVERTISE_ADDR":   net.JoinHostPort(c.Addr, c.instance.ClusterPort()),
		"BOTNODE_CLUSTER_TLS":      "true",
		"BOTNODE_ACCEPT_DEPLOYS":   "true",
		"BOTNODE_ADMIN_TOKEN_FILE": c.instance.SettingsDir() + "/admin-token",
		"BOTNODE_HTTP_ADDR":        c.instance.AdminAddr(),
		"BOTNODE_BACKUP_DIR":       c.instance.BackupDir(),
	}
}

var (
	variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	// reservedName matches the further variables that would undo what setup relies on, or that hold a token.
	reservedName = regexp.MustCompile(
		`^(DISCORD_TOKEN|BOTNODE_(HTTP_TLS_.*|DATA_DIR|INSECURE|JOIN|BOOTSTRAP.*|HOLD_.*|DEPLOYED_AS|.*TOKEN.*))$`)
)

// checkText refuses a command or settings that don't fit into a node's files.
func checkText(command []string, settings map[string]string) error {
	isUnfit := func(text string) bool {
		return !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl)
	}
	if slices.ContainsFunc(command, isUnfit) || slices.Index(command, "") == 0 {
		return badRequest("put a longer command into a script of the bot's",
			"the bot's command is empty, or has a line break or another control character")
	}
	for name, value := range settings {
		_, isOwn := new(record).ownVariables()[name]
		switch {
		case !variableName.MatchString(name):
			return badRequest("a name has only letters, digits and _", "--node-env: expected NAME=VALUE")
		case isOwn || reservedName.MatchString(name):
			return badRequest("to decide it yourself, install the nodes by hand (docs/install.md)",
				"--node-env: %s is decided by setup", name)
		case isUnfit(value):
			return badRequest("the bot's own variables belong in `botnode env set`",
				"--node-env: the value of %s has a line break or another control character", name)
		}
	}
	return nil
}
