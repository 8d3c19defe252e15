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
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/errpattern"
	"github.com/botnode/botnode/internal/origin"
	"github.com/botnode/botnode/internal/stack"
	"github.com/botnode/botnode/internal/story"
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
}

// failuresOf returns what went wrong in a run: the run's own error, and a request that Discord refused. If the error
// quotes the refusal, the two are one failure.
func failuresOf(r *story.Run) (all []failure) {
	if r.Crash != "" {
		return []failure{crash(r)}
	}
	failed := false
	switch r.End {
	case story.Failed, story.Panicked, story.TimedOut:
		failed = true
	case story.DeadLetter:
		failed = !ofWorker(r) // a worker's dead letter follows from crashes, which are reported by themselves
	case story.Done, story.Rejected, story.Late:
	default:
		return nil
	}
	for i := range slices.Backward(r.Requests) {
		q := &r.Requests[i]
		refused := q.Status/100 == 4 && q.Status != http.StatusTooManyRequests
		if !refused {
			continue
		}
		switch {
		case failed && q.Code != 0 && strings.Contains(r.Err, strconv.Itoa(q.Code)):
			f := refusal(q, r)
			f.text = r.Err
			if f.stack == nil {
				f.stack = r.Stack
			}
			return []failure{f}
		case all == nil && !expected(q):
			all = append(all, refusal(q, r))
		}
	}
	if failed {
		all = append(all, thrown(r))
	}
	return all
}

func ofWorker(r *story.Run) bool { return strings.HasPrefix(r.Handler, fsm.ConsumerHandler) }

// expected reports whether a refusal is an ordinary answer that a program may well handle, and so isn't listed unless
// it makes the run fail.
func expected(q *story.Request) bool {
	readsOrDeletes := q.Method == http.MethodGet || q.Method == http.MethodDelete
	missing := q.Status == http.StatusNotFound && readsOrDeletes
	return missing || q.Code == codeAcknowledged
}

// index matches a list's index in the path of a field.
var index = regexp.MustCompile(`\b\d+\b`)

// refusal describes a request of a run that Discord has refused.
func refusal(q *story.Request, r *story.Run) failure {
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
	f := failure{kind: api.ErrorFailed, title: "Error", text: r.Err, cause: causeOf(r.Err), stack: r.Stack}
	if !ofWorker(r) {
		// A last attempt ends as DeadLetter whatever its cause, so only the text tells of a panic.
		if strings.HasPrefix(r.Err, "panic: ") {
			f.kind = api.ErrorPanicked
			f.title = "Panic"
		}
		return f
	}
	if r.End == story.TimedOut {
		f.title = "A listener took longer than --worker-event-timeout"
	} else if m := class.FindStringSubmatch(r.Err); m != nil {
		f.title = m[1]
	}
	return f
}

// exit matches how a process has ended, before what it has printed.
var exit = regexp.MustCompile(`^(exit status \w+|signal: [a-z ]*[a-z])(?:: )?`)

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
	if r.Stack != nil { // without a stack, the text is only whatever the process printed last
		f.cause += causeOf(f.text)
	}
	return f
}

// quoted matches a value in single quotes, with the word before it if that makes it a name in the code.
var quoted = regexp.MustCompile(`(reading|setting|property|attribute|name|named|module)? '[^']*'`)

// causeOf returns what the repeats of an error have in common.
func causeOf(text string) string {
	return quoted.ReplaceAllStringFunc(errpattern.Of(text), func(match string) string {
		if match[0] == ' ' {
			return " '...'"
		}
		return match
	})
}

// handlerOf names the command or the handler of a run. A listener has no name, so its event's type stands for it.
func handlerOf(e *story.Event, r *story.Run) string {
	switch {
	case r.Crash != "":
		return ""
	case !ofWorker(r):
		return cmp.Or(r.Command, r.Handler)
	case e.Kind == origin.Command:
		return e.Name
	}
	return e.Type
}

// group returns a group with only this error. The group's site says where in the code the error has occurred. The site
// leaves out the line and the number of a closure. Otherwise each release would make all errors look new.
func (f *failure) group(e *story.Event, r *story.Run) fsm.ErrorGroup {
	own := f.stack.Own()
	handler := handlerOf(e, r)
	site := hash(e.Bot, f.kind, handler, own.Base(), strings.TrimRight(own.Function, ".0123456789"))
	id := hash(site, f.cause)
	if f.kind == api.ErrorRefused {
		// The groups of a site are limited, since users can choose an error's text. They can't choose the cause of a
		// refusal, so each cause gets a site of its own.
		site = hash(id)
	}
	at := r.Began.Add(r.Took).UnixMilli()
	return fsm.ErrorGroup{
		ID: id, Site: site, Kind: f.kind, Title: cut(f.title, maxName), Handler: cut(handler, maxName),
		Place: cut(own.Place(), maxName), Stack: cut(f.stack.String(), maxStack), Text: cut(f.text, maxText),
		Count: 1, First: at, Last: at, Release: r.Release, Commit: r.Commit,
		Guilds: fsm.DistinctOf(e.Guild), Users: fsm.DistinctOf(e.User),
	}
}

func hash(parts ...string) string {
	return fmt.Sprintf("%08x", uint32(xxh3.HashString(strings.Join(parts, "\x00"))))
}

func cut(text string, most int) string { return strings.ToValidUTF8(text[:min(len(text), most)], "") }
