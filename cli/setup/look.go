package setup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/hosts/ssh"
)

// lookTimeout bounds the look at one host.
const lookTimeout = 4 * time.Minute

// look gathers all that a plan is made from. It changes nothing.
func (r *run) look(ctx context.Context) (*facts, error) {
	f := &facts{
		request: r.Options, own: ownBuild(r.Version), bot: r.bot, botID: botOf(r.token), hasToken: r.token != "",
		known: *r.secrets, fileHosts: r.file.Hosts, fileCommand: r.file.Command, namesCommand: r.namesCommand,
		machines: r.machines(), binaries: map[string]binarySource{}, hasOtherToken: r.hasOtherToken,
		isTokenKnown: r.token == r.secrets.BotToken,
	}
	for _, m := range f.wanted() {
		m.err = ssh.Greet(ctx, m.host)
	}
	var all sync.WaitGroup
	if !r.Uninstall {
		all.Go(func() { f.oldHere = r.oldBotHere(ctx) })
	}
	var fromErr error
	if r.From != nil {
		all.Go(func() { f.oldAtFrom, fromErr = r.From.oldBot(ctx, r.mark()) })
	}
	f.askMachines(func(m *machine) error { return m.lookAtInstances(ctx, r.mark()) })
	f.chooseInstances()
	f.askMachines(func(m *machine) error { return r.lookAt(ctx, m) })
	all.Wait()
	if fromErr != nil {
		return nil, fromErr
	}
	for _, m := range f.machines {
		m.name(r.Addrs[m.host.Name])
		f.binaries[m.arch()] = r.binaries.find(m.arch(), r.Version)
	}
	f.dropAliases()
	r.lookAtCluster(ctx, f)
	if r.Uninstall {
		_, err := os.Stat(r.secrets.Export)
		f.hasExport = err == nil
		return f, ctx.Err()
	}
	all.Go(func() { f.probeDiscord(ctx) })
	probePorts(ctx, f.wanted())
	all.Wait()
	if err := r.lookAtMove(ctx, f); err != nil {
		return nil, err
	}
	if f.bringsData() && !f.isInstalledInAdvance() { // the search takes long, and by now the bot may be offline
		f.copies = r.findCopies(ctx, f)
	}
	r.lookAtRemains(ctx, f)
	if r.inGo {
		return f, r.lookAtGo(ctx, f)
	}
	return r.lookAtFormer(ctx, f)
}

// lookAtMove reads what a run needs to know to finish a move, or to fetch files that the move has left behind.
func (r *run) lookAtMove(ctx context.Context, f *facts) error {
	mayFetch := f.hasServed() && len(r.Files) > 0
	if !mayFetch && !f.isStoppedForMove() {
		return nil
	}
	via := cmp.Or(f.machinesThat(func(m *machine) bool { return m.cluster() != "" && m.id == f.cluster.status.ID })...)
	return try(ctx, startWait, func(ctx context.Context) error {
		releases, releasesErr := r.client(via).Releases().Progress(ctx, 0)
		files, filesErr := r.client(via).Files().Summary(ctx)
		f.releaseID = currentID(&releases)
		f.paths = files.Paths
		return cmp.Or(releasesErr, filesErr)
	})
}

// askMachines calls ask for all machines at once, except for those that have failed before.
func (f *facts) askMachines(ask func(*machine) error) {
	var all sync.WaitGroup
	for _, m := range f.machines {
		if m.err == nil {
			all.Go(func() { m.err = ask(m) })
		}
	}
	all.Wait()
}

// machines returns the hosts to look at: the wanted ones, those that had the cluster so far, and those of --remove.
func (r *run) machines() (all []*machine) {
	for _, h := range r.Hosts {
		all = append(all, &machine{host: h, wanted: true})
	}
	for _, h := range slices.Concat(r.secrets.Machines(), r.Remove) {
		if !slices.ContainsFunc(all, func(m *machine) bool { return nodeName(m.host) == nodeName(h) }) {
			all = append(all, &machine{host: h})
		}
	}
	return all
}

// lookAt fills in what a host says about itself.
func (r *run) lookAt(ctx context.Context, m *machine) error {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	// sudo would drop the variable in which sshd names the host's address.
	before := time.Now()
	out, err := output(ctx, m.host, ssh.Script{Text: `echo; echo "$(date +%s)" $SSH_CONNECTION`})
	if err != nil {
		return err
	}
	if err := m.readLogin(out, before, time.Now()); err != nil {
		return err
	}
	settings := map[string]string{}
	maps.Copy(settings, r.secrets.NodeSettings)
	maps.Copy(settings, r.Settings)
	out, err = output(ctx, m.host, ssh.Script{
		Text: m.script("rivals", "starters", "records", "node", "look"), Root: true,
		Stdin: strings.NewReader(r.mark()),
		Args:  append([]string{cmp.Or(settings["PATH"], unitPath)}, r.bot.needs.programs...),
	})
	if err != nil {
		return err
	}
	return m.read(out)
}

// readLogin reads a last line with the host's time and $SSH_CONNECTION, which was printed between two moments.
func (m *machine) readLogin(output string, before, after time.Time) error {
	output = strings.TrimSpace(output)
	words := strings.Fields(output[strings.LastIndexByte(output, '\n')+1:])
	words = append(words, "", "", "", "")
	seconds, err := strconv.ParseInt(words[0], 10, 64)
	if err != nil {
		return fmt.Errorf("%s doesn't tell its time: is it a Linux with a shell?", m.host)
	}
	m.minAhead = time.Unix(seconds, 0).Sub(after)
	m.maxAhead = time.Unix(seconds+1, 0).Sub(before)
	m.loginAddr = words[3]
	return nil
}

// minMark is the length of the shortest bot's id in a token. A shorter text would be found in any file.
const minMark = 20

// mark returns the input of scripts/rivals.sh.
func (r *run) mark() string {
	if id := botOf(r.token); len(id) >= minMark {
		return id + ".\n"
	}
	return "\n"
}

// oldBotHere looks for the bot on this computer. Editors run Node.js and Python in the bot's folder too, so only a
// process that has the last word of the bot's command counts.
func (r *run) oldBotHere(ctx context.Context) oldBot {
	if runtime.GOOS != "linux" || len(r.Command) == 0 {
		return oldBot{}
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	text := script("rivals", "starters") + `rivals "$1"; starters`
	cmd := exec.CommandContext(ctx, "sh", "-c", text, "sh", r.Command[len(r.Command)-1]) //nolint:gosec // it stays text
	cmd.Stdin = strings.NewReader(r.mark())
	cmd.WaitDelay = time.Second
	out, _ := cmd.Output() // without a shell, nothing is found
	return readOldBot(string(out))
}
