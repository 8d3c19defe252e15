package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/internal/wire"
)

// MaxExecInput bounds ExecInput.Data, in bytes.
const MaxExecInput = 256 << 10

// ExecLease is how long a command goes on without any request about it. After that its node ends it.
const ExecLease = 10 * time.Second

// The values of ExecChunk.Stream.
const (
	ExecStdout = "stdout"
	ExecStderr = "stderr"
)

// ExecOptions are the body of POST /v1/exec.
type ExecOptions struct {
	// Command is a program and its arguments. No shell reads it.
	Command []string `json:"command"`
	// Stop has the worker stopped before the command starts, until the command has ended.
	Stop bool `json:"stop,omitempty"`
	// Release is the release in which the command runs, or nil for the current one. It implies Stop. The node first
	// installs the release again if it has to.
	Release *uint64 `json:"release,omitempty"`
	// Terminal, if set, asks for a terminal of this size in place of pipes. Term is then the value of TERM.
	Terminal *TerminalSize `json:"terminal,omitempty"`
	Term     string        `json:"term,omitempty"`
}

// TerminalSize is the size of a terminal, in characters.
type TerminalSize struct {
	Columns uint16 `json:"columns"`
	Rows    uint16 `json:"rows"`
}

// Exec names one run of a command.
type Exec struct {
	Node string `json:"node"`
	ID   uint64 `json:"id,string"`
	// Terminal is set if the command has got a terminal. Only nodes on Linux have one to give.
	Terminal bool `json:"terminal,omitempty"`
}

// ExecInput is the body of POST /v1/exec/{node}/{id}/input. An empty one only renews the lease: see ExecLease.
type ExecInput struct {
	Data []byte `json:"data,omitempty"`
	// EOF closes the command's standard input, if all of Data is taken.
	EOF bool `json:"eof,omitempty"`
	// Resize changes the size of the command's terminal.
	Resize *TerminalSize `json:"resize,omitempty"`
}

// ExecTaken is the answer to an ExecInput.
type ExecTaken struct {
	// Bytes says how much of the data the command has taken. The client sends the rest again.
	Bytes int `json:"bytes"`
	// Closed means that the command reads no more input.
	Closed bool `json:"closed,omitempty"`
}

// ExecOutput is the answer to GET /v1/exec/{node}/{id}/output.
type ExecOutput struct {
	Chunks []ExecChunk `json:"chunks"`
	// Next is the value of the parameter after for the next request.
	Next uint64 `json:"next"`
	// End is set when the command has ended, and no chunk follows.
	End *ExecEnd `json:"end,omitempty"`
}

// ExecChunk is a piece of a command's output.
type ExecChunk struct {
	Stream string `json:"stream"`
	Data   []byte `json:"data"`
}

// ExecEnd says how a command has ended.
type ExecEnd struct {
	// Started is false if the command hasn't run.
	Started bool `json:"started"`
	// ExitCode is the command's exit code as a shell has it: 128 and the number for a signal, 127 for an unknown
	// program. It isn't 0 if the command hasn't run.
	ExitCode int `json:"exit_code"`
	// Why says why the command hasn't run, or why botnode has ended it. It is "" if the command has ended by itself.
	Why string `json:"why,omitempty"`
	// Uncommitted says why the command's writes to the replicated files may not be committed. It is "" if they are.
	Uncommitted string `json:"uncommitted,omitempty"`
	// EndedJobs counts the processes that the command has left in the background, and that the node has killed.
	EndedJobs int `json:"ended_jobs,omitempty"`
}

// Execs returns the client that runs commands where the worker's code and files are.
func (c *Client) Execs() ExecClient { return ExecClient{c} }

// ExecClient calls the routes of `botnode exec`. All need AdminDeploy, and any node answers them.
type ExecClient struct{ c *Client }

// Start has a command run once. It isn't safe to repeat. The caller then has to read the output to its end.
func (x ExecClient) Start(ctx context.Context, o ExecOptions) (out Exec, err error) {
	return out, x.c.post(ctx, "/exec", o, &out)
}

// Input sends a command input. It returns within a few seconds, even if the command doesn't read.
func (x ExecClient) Input(ctx context.Context, e Exec, in ExecInput) (out ExecTaken, err error) {
	return out, x.c.post(ctx, e.path()+"/input", in, &out)
}

// Output returns what a command has printed after the first chunks, which the node may then drop. With wait, it waits
// a few seconds for news. A command whose output isn't read has to wait, unless it is a migration.
func (x ExecClient) Output(ctx context.Context, e Exec, after uint64, wait bool) (out ExecOutput, err error) {
	q := url.Values{"after": {wire.Number(after)}, "wait": {strconv.FormatBool(wait)}}
	return out, x.c.get(ctx, e.path()+"/output", q, &out)
}

// End sends SIGTERM to a command, and SIGKILL ten seconds later. Output then tells of its end.
func (x ExecClient) End(ctx context.Context, e Exec) error {
	return x.c.command(ctx, http.MethodDelete, e.path(), nil)
}

func (e Exec) path() string { return "/exec/" + url.PathEscape(e.Node) + "/" + wire.Number(e.ID) }
