//go:build unix

package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testworker"
)

// The worker's files. Its code is a word, which says how the release behaves, and the id of its deploy.
const (
	codeFile     = "bot.js"
	dataFolder   = "data"
	stateFile    = dataFolder + "/state.json"
	settingsFile = dataFolder + "/settings.txt"
)

// The ways in which a release behaves.
const (
	codeWorks    = "works"
	codeMigrates = "migrates" // and then works
	codeExits    = "exits"    // before it logs in
	codeCrashes  = "crashes"  // at each message
)

// workerState is what the worker loads at its start, keeps in memory, and saves as a whole after each change. Such a
// bot loses data if it starts with old files, or beside another process.
type workerState struct {
	// Keys has the keys of the events that have taken effect, by the names of their jobs. A job has two if it has
	// taken effect twice.
	Keys map[string][]string
}

// workerProgram is one process of the worker.
type workerProgram struct {
	*testworker.Process
	books    *workerBooks
	code     string
	deploy   uint64
	launched time.Time
	exchange *exchange // nil unless it is the child of a spread manager
	state    workerState
	// givenRoles are those that the process has given, and has then found in its cache.
	givenRoles []givenRole
}

// script is the worker's main function.
func (w *workerBooks) script(process *testworker.Process) {
	if process.Exec != nil {
		w.execScript(process)
		return
	}
	p := &workerProgram{
		Process: process, books: w, launched: time.Now(), state: workerState{Keys: map[string][]string{}},
	}
	rng := rand.New(rand.NewPCG(w.r.o.seed, w.launches.Add(1)-1))
	p.Sleep(between(rng, 50*time.Millisecond, 800*time.Millisecond))
	if w.slowRestarts.Load() > 0 {
		w.noteSlowStart()
		p.LoadsFor = slowStart
		p.Sleep(slowStart)
	}
	if w.r.isOnBrokenHome(process) {
		p.Exit(1)
	}
	p.Do(p.load)
	if p.code == codeExits {
		p.Exit(1)
	}
	if p.Spreads || p.IsSpreadChild {
		p.exchange = newExchange(p)
		if !p.IsSpreadChild {
			p.exchange.serve()
		}
		p.Go(p.exchange.serve)
	}
	if children := w.chooseChildren(process, rng); len(children) > 0 {
		p.Manage(children, w.script)
	}
	const messages = discord.IntentGuildMessages | discord.IntentMessageContent
	p.Serve(discord.IntentGuilds|discord.IntentGuildMembers|messages, p.listen)
}

func (p *workerProgram) load() {
	if _, err := fmt.Sscan(string(p.read(codeFile)), &p.code, &p.deploy); err != nil {
		p.books.r.violate("the worker starts without its code: %v", err)
	}
	if saved := p.read(stateFile); saved != nil {
		if err := json.Unmarshal(saved, &p.state); err != nil {
			p.books.r.violate("the worker starts with a broken file: %v", err)
		}
	}
	p.books.noteStart(p, string(p.read(settingsFile)))
}

// read returns nil for a file that doesn't exist.
func (p *workerProgram) read(name string) []byte {
	content, err := os.ReadFile(filepath.Join(p.Dir, name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.books.r.violate("the worker can't read its file: %v", err)
	}
	return content
}

// save rewrites the file in place for some seeds, and renames a new one over it for the others.
func (p *workerProgram) save() {
	path := filepath.Join(p.Dir, stateFile)
	content, err := json.Marshal(p.state)
	if p.books.r.o.seed%2 == 0 {
		err = errors.Join(err, os.WriteFile(path, content, 0o600))
	} else {
		err = errors.Join(err, os.WriteFile(path+".new", content, 0o600), os.Rename(path+".new", path))
	}
	if err != nil {
		p.books.r.violate("the worker can't write its file: %v", err)
	}
}

func (p *workerProgram) listen(e *testworker.Event) error {
	if ignores := p.books.ignores.Load(); ignores != nil && (*ignores)(e) {
		return nil
	}
	if event, isOfCommunity := parseCommunityEvent(e.Type, e.Data); isOfCommunity {
		return p.onCommunityEvent(e, &event)
	}
	switch e.Type {
	case discord.EventMessageCreate:
		return p.onMessage(e)
	case discord.EventInteractionCreate:
		return p.onInteraction(e)
	}
	return nil
}

// isForWorker reports whether the worker answers message n. The divisor has no factor in common with the number of
// shards.
func isForWorker(n int) bool { return n%4 == 0 }

func messageJob(n int) string { return fmt.Sprint("message/", n) }

func commandJob(n int) string { return fmt.Sprint(commandPrefix, n) }

func (p *workerProgram) onMessage(e *testworker.Event) error {
	var message struct {
		Channel string `json:"channel_id"`
		Content string `json:"content"`
	}
	if err := json.Unmarshal(e.Data, &message); err != nil {
		return err
	}
	var n int
	if _, err := fmt.Sscanf(message.Content, "!tally %d", &n); err != nil || !isForWorker(n) {
		return nil //nolint:nilerr // it is one of the bot's own messages, or not for the worker
	}
	takes := between(rand.New(rand.NewPCG(uint64(n), 0)), 0, 400*time.Millisecond)
	answer := func() error {
		if p.code == codeCrashes {
			p.Exit(1)
		}
		body := map[string]any{"content": fmt.Sprint("worker ", n)}
		return p.Request(e, http.MethodPost, "/channels/"+message.Channel+"/messages", body)
	}
	return p.work(e, workerJob{name: messageJob(n), takes: takes, answer: answer})
}

// Discord's numbers for an interaction's answers, and for a private message.
const (
	callbackMessage  = 4
	callbackDeferral = 5
	flagEphemeral    = 64
)

// onCommand does what the commands of testbot.Tally do. DrawCommand defers by itself.
func (p *workerProgram) onCommand(e *testworker.Event) error {
	var interaction struct {
		ID, Token   string
		Application string `json:"application_id"`
		Data        struct {
			Name    string
			Options [1]struct{ Value int }
		}
	}
	if err := json.Unmarshal(e.Data, &interaction); err != nil {
		return err
	}
	n := interaction.Data.Options[0].Value
	private := func(word string) map[string]any {
		return map[string]any{"content": fmt.Sprint(word, " ", n), "flags": flagEphemeral}
	}
	callback := func(kind int, data map[string]any) error {
		path := "/interactions/" + interaction.ID + "/" + interaction.Token + "/callback"
		return p.Request(e, http.MethodPost, path, map[string]any{"type": kind, "data": data})
	}
	draw := func() error {
		if err := callback(callbackDeferral, map[string]any{"flags": flagEphemeral}); err != nil {
			return err
		}
		p.Sleep(second / 2)
		webhook := "/webhooks/" + interaction.Application + "/" + interaction.Token
		edit := map[string]any{"content": fmt.Sprint("answer ", n)}
		if err := p.Request(e, http.MethodPatch, webhook+"/messages/@original", edit); err != nil {
			return err
		}
		return p.Request(e, http.MethodPost, webhook, private("follow-up"))
	}
	j := workerJob{
		name:   commandJob(n),
		answer: func() error { return callback(callbackMessage, private("answer")) },
		// Reruns promise an answer only for work that a listener awaits.
		isDetached: n%3 == 0 && !p.books.r.o.reruns,
	}
	j.callsAcrossShards = p.IsSpreadChild && !j.isDetached
	switch interaction.Data.Name {
	case testbot.SlowCommand:
		j.takes = testbot.SlowCommandTime
	case testbot.DrawCommand:
		j.answer = draw
	}
	return p.work(e, j)
}

// workerJob is the work that one event asks of the worker.
type workerJob struct {
	name   string
	takes  time.Duration
	answer func() error
	// isDetached means that the listener doesn't await the work, so the event is finished at once.
	isDetached bool
	// callsAcrossShards means that the job needs a reply from each part before it takes effect.
	callsAcrossShards bool
}

// work is a listener's run.
func (p *workerProgram) work(e *testworker.Event, j workerJob) error {
	if p.books.asksForKeys.Load() {
		e.AskForKey()
	}
	var run *listenerRun
	p.Do(func() { run = p.books.noteRun(p, e, j.name, !j.isDetached) })
	if !j.isDetached {
		return p.finish(run, j)
	}
	p.Go(func() { _ = p.finish(run, j) }) // the books have the error
	return nil
}

// finish takes the job's time, saves its effect, and then answers. With reruns it saves the effect only once for the
// event's key, as the manual advises.
func (p *workerProgram) finish(run *listenerRun, j workerJob) error {
	o := p.books.r.o
	p.Sleep(j.takes)
	if j.callsAcrossShards {
		p.books.noteCall(run, p.exchange.callAcrossShards)
	}
	p.Do(func() {
		usesFile := !o.parts // the books stand for the database that parts share
		isRepeat := o.reruns && slices.Contains(p.state.Keys[j.name], run.key)
		if usesFile && !isRepeat {
			p.state.Keys[j.name] = append(p.state.Keys[j.name], run.key)
			p.save()
		}
		p.books.noteSave(run)
	})
	err := j.answer()
	p.books.noteEnd(run, err)
	return err
}
