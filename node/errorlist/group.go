package errorlist

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/internal/diagnostics/stack"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// Bounds of a group's texts, in bytes.
const (
	maxName  = 200
	maxText  = 500
	maxStack = 3 << 10
)

// codeAcknowledged is Discord's code for a second answer to an interaction, which each repeated run gets.
const codeAcknowledged = 40060

// failure is one error.
type failure struct {
	kind  string
	title string // quotes no user
	text  string
	cause string // what distinguishes it from other errors at the same place in the code
	stack stack.Stack
	// isOfListener means that a listener or a Go handler has had the error, and that its code may be the cause.
	isOfListener bool
}

// failuresOf returns what went wrong in a run: the run's own error, those that its listeners have caught, and a request
// that Discord or the node refused. If an error quotes the refusal, the two are one failure.
func failuresOf(r *story.Run) (all []failure) {
	if r.End == story.Running {
		return nil // the record of the run's end has the same errors
	}
	for _, c := range r.Caught {
		all = append(all, caught(c, r))
	}
	if r.Crash != "" {
		return append(all, crash(r))
	}
	if r.Died != "" {
		return append(all, died(r))
	}
	if r.End == story.Unanswered {
		return append(all, failure{kind: api.ErrorUnanswered, title: r.Err, cause: r.Err})
	}
	if len(r.Interrupted) > 0 {
		const title = "A restart interrupted listeners"
		return append(all, failure{kind: api.ErrorInterrupted, title: title, text: r.Err, cause: title})
	}
	failed := false
	switch r.End {
	case story.Failed, story.Panicked, story.TimedOut:
		failed = true
	case story.DeadLetter:
		failed = !ofWorker(r) // a worker's dead letter follows from crashes, which are reported by themselves
	case story.Done, story.Rejected, story.Late:
	default:
		return all
	}
	if q := quotedRefusal(r.Err, r); failed && q != nil {
		f := refusal(q, r)
		f.text = r.Err
		f.isOfListener = mayBeFaultOfCode(q)
		if f.stack == nil {
			f.stack = r.Stack
		}
		return append(all, f)
	}
	if q := unquotedRefusal(r); q != nil {
		all = append(all, refusal(q, r))
	}
	if failed {
		all = append(all, thrown(r))
	}
	return all
}

// quotedRefusal returns the run's last refused request whose code an error quotes, or nil.
func quotedRefusal(text string, r *story.Run) *story.Request {
	return lastRefusal(r, func(q *story.Request) bool { return quotes(text, q) })
}

// unquotedRefusal returns the run's last refused request that isn't expected, and that no caught error quotes, or nil.
func unquotedRefusal(r *story.Run) *story.Request {
	return lastRefusal(r, func(q *story.Request) bool {
		isQuoted := slices.ContainsFunc(r.Caught, func(c story.CaughtError) bool { return quotes(c.Text, q) })
		return !isQuoted && !expected(q)
	})
}

func lastRefusal(r *story.Run, fits func(*story.Request) bool) *story.Request {
	for i := range slices.Backward(r.Requests) {
		q := &r.Requests[i]
		refusedByDiscord := q.Status/100 == 4 && q.Status != http.StatusTooManyRequests
		if (refusedByDiscord || q.RefusedByNode()) && fits(q) {
			return q
		}
	}
	return nil
}

// quotes reports whether an error has the code of a request's response. Most of a node's own refusals have no code, so
// for them the status and the cause count too.
func quotes(text string, q *story.Request) bool {
	if q.Code != 0 || !q.RefusedByNode() {
		return q.Code != 0 && strings.Contains(text, strconv.Itoa(q.Code))
	}
	cause, _, _ := strings.Cut(q.Err, " (")
	marks := []string{strconv.Itoa(q.Status), http.StatusText(q.Status), cause}
	return slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(text, mark) })
}

func ofWorker(r *story.Run) bool { return strings.HasPrefix(r.Handler, fsm.ConsumerHandler) }

// expected reports whether a refusal is an ordinary answer that a program may well handle, and so isn't listed unless
// it makes the run fail.
func expected(q *story.Request) bool {
	if q.RefusedByNode() {
		return false
	}
	readsOrDeletes := q.Method == http.MethodGet || q.Method == http.MethodDelete
	missing := q.Status == http.StatusNotFound && readsOrDeletes
	return missing || q.Code == codeAcknowledged
}

// mayBeFaultOfCode reports whether a refusal counts against the bot's release. An answer that was too late doesn't,
// since any restart may cause that. Neither does a refusal by the node.
func mayBeFaultOfCode(q *story.Request) bool {
	return q.Code != rest.CodeUnknownInteraction && !q.RefusedByNode()
}

// index matches a list's index in the path of a field.
var index = regexp.MustCompile(`\b\d+\b`)

// refusal describes a request of a run that Discord or the node has refused.
func refusal(q *story.Request, r *story.Run) failure {
	if q.RefusedByNode() {
		// The route is no part of the cause. The request may lack a key, so anybody at the worker's address could
		// otherwise fill the list.
		title := fmt.Sprintf("botnode refused %s %s with %d: %s", q.Method, publicRoute(q.Route), q.Status, q.Err)
		return failure{kind: api.ErrorRefused, title: title, cause: q.Err}
	}
	title := fmt.Sprintf("Discord refused %s %s: %d with code %d", q.Method, publicRoute(q.Route), q.Status, q.Code)
	f := failure{kind: api.ErrorRefused, title: title, cause: title, stack: r.RefusedAt[q.Status]}
	if q.Field != "" {
		f.title += ", invalid field " + q.Field
		f.cause += index.ReplaceAllString(q.Field, "N")
	}
	return f
}

// class matches the name with which Node.js and Python begin an exception.
var class = regexp.MustCompile(`^(?:\w+\.)*([A-Z]\w*)(?: ?\[\w+\])?(?::|$)`)

// thrown describes a run's own error: what a Go handler has returned or panicked with, or a worker's listener has
// thrown.
func thrown(r *story.Run) failure {
	f := failure{kind: api.ErrorFailed, title: "Error", text: r.Err, cause: causeAt(r.Stack, r.Err), stack: r.Stack}
	f.isOfListener = true
	if !ofWorker(r) {
		// A last attempt ends as DeadLetter whatever its cause, so only the text tells of a panic.
		if strings.HasPrefix(r.Err, "panic: ") {
			f.kind = api.ErrorPanicked
			f.title = "Panic"
		}
		return f
	}
	f.title = classOf(r.Err)
	if r.End == story.TimedOut {
		f.title = "A listener took longer than --worker-event-timeout"
	}
	return f
}

// classOf returns the name of the class of a worker's exception.
func classOf(text string) string {
	if m := class.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return "Error"
}

// caught describes an error that a listener has printed or logged in a run.
func caught(c story.CaughtError, r *story.Run) failure {
	f := failure{kind: api.ErrorCaught, title: classOf(c.Text), cause: causeAt(c.Stack, c.Text), isOfListener: true}
	if q := quotedRefusal(c.Text, r); q != nil {
		f = refusal(q, r)
		f.isOfListener = mayBeFaultOfCode(q)
		if !q.RefusedByNode() {
			f.kind = api.ErrorCaught
		}
	}
	f.text = c.Text
	f.stack = c.Stack
	return f
}

// died describes the error that has ended a loop, a task or a thread of a worker.
func died(r *story.Run) failure {
	title := r.Died + " has died"
	cause := title + causeAt(r.Stack, r.Err)
	return failure{kind: api.ErrorDied, title: title, text: r.Err, cause: cause, stack: r.Stack}
}

// exit matches how a process has ended, before what it has printed.
var exit = regexp.MustCompile(`^(exit status \w+|signal: [a-z ]*[a-z]|` + errpattern.OutOfMemory + `)(?:: )?`)

// crash describes the crash of a worker's process.
func crash(r *story.Run) failure {
	f := failure{kind: api.ErrorCrashed, title: "The worker crashed", text: r.Crash, stack: r.Stack}
	m := exit.FindStringSubmatch(r.Crash)
	if m == nil {
		f.cause = causeOf(r.Crash)
		return f
	}
	f.title += " (" + m[1] + ")"
	f.text = r.Crash[len(m[0]):]
	f.cause = m[1]
	// Any other text is only whatever the process printed last.
	if r.Stack != nil || m[1] == errpattern.OutOfMemory {
		f.cause += causeAt(r.Stack, f.text)
	}
	return f
}

// quoted matches a value in single quotes, with the word before it if that makes it a name in the code.
var quoted = regexp.MustCompile(`(reading|setting|property|attribute|name|named|module)? '[^']*'`)

// causeAt returns the cause of an error with a stack. One `throw` of the bot's own code is one cause, whatever its text
// has in it. A library's `throw` isn't: a database's client has one for all that the server refuses.
func causeAt(calls stack.Stack, text string) string {
	if len(calls) > 0 && calls[0].Throw != "" && !calls[0].Library {
		return classOf(text) + calls[0].Throw
	}
	return causeOf(text)
}

// causeOf returns what the repeats of an error have in common.
func causeOf(text string) string {
	return quoted.ReplaceAllStringFunc(errpattern.Of(text), func(match string) string {
		if match[0] == ' ' {
			return " '...'"
		}
		return match
	})
}

// handlerOf names the command or the handler of a run.
func handlerOf(e *story.Event, r *story.Run) string {
	if ofWorker(r) {
		return e.CommandOrType()
	}
	return cmp.Or(r.Command, r.Handler)
}

// group returns a group with only this error. The group's site says where in the code the error has occurred. The site
// leaves out the line and the number of a closure. Otherwise each release would make all errors look new.
func (f *failure) group(e *story.Event, r *story.Run) fsm.ErrorGroup {
	own := f.stack.Own()
	handler := handlerOf(e, r)
	if f.kind == api.ErrorCrashed || f.kind == api.ErrorInterrupted {
		handler = ""
	}
	site := hash(e.Bot, f.kind, handler, own.Base(), strings.TrimRight(own.Function, ".0123456789"))
	id := hash(site, f.cause)
	if f.kind == api.ErrorRefused {
		// The groups of a site are limited, since users can choose an error's text. They can't choose the cause of a
		// refusal, so each cause gets a site of its own.
		site = hash(id)
	}
	at := r.Began.Add(r.Took).UnixMilli()
	g := fsm.ErrorGroup{
		ID: id, Site: site, Kind: f.kind, Title: cut(f.title, maxName), Handler: cut(handler, maxName),
		Place: cut(own.Place(), maxName), Stack: cut(f.stack.String(), maxStack), Text: cut(f.text, maxText),
		Count: 1, First: at, Last: at, Release: r.Release, Commit: r.Commit,
		Guilds: fsm.DistinctOf(e.Guild), Users: fsm.DistinctOf(e.User),
	}
	if f.isOfListener {
		g.ByRelease = []fsm.ReleaseUsers{{Release: r.Release, Users: g.Users, Last: at}}
	}
	return g
}

func hash(parts ...string) string {
	return fmt.Sprintf("%08x", uint32(xxh3.HashString(strings.Join(parts, "\x00"))))
}

func cut(text string, most int) string { return strings.ToValidUTF8(text[:min(len(text), most)], "") }
