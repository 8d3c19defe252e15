package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/operator/errs"
)

func (a viewCommands) doctor(discord *cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: "doctor [flags]", Short: "Check a node and its cluster, and suggest fixes", Args: terminal.Exactly(),
		Long: "Check that the node is reachable, is ready, and has the same version as this program. " +
			"Compare the nodes' states. On every node, check the clock, disk space, " +
			"fsync latency, TCP and UDP connectivity, replication lag and certificate. " +
			"Say how old the newest backups are. Exits with 1 if a check fails.",
	}
	c.AddCommand(discord)
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.Remote(c, remote.ReadTimeout, func(ctx context.Context, client *api.Client, _ []string) error {
		d := &Doctor{Caller: a.Caller, Quiet: *asJSON, checks: []DoctorCheck{}}
		return d.Finish(d.examine(ctx, client))
	})
}

// DoctorReport is the output of `doctor --json`.
type DoctorReport struct {
	OK     bool          `json:"ok"`
	Checks []DoctorCheck `json:"checks"`
	Error  string        `json:"error,omitempty"` // why the remaining checks couldn't run
}

// DoctorCheck is the result of one check.
type DoctorCheck struct {
	Name    string `json:"name"`
	OK      bool   `json:"ok"`
	Skipped bool   `json:"skipped,omitempty"` // neither ok nor failed
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
}

// Doctor runs the checks and collects their results.
type Doctor struct {
	Caller *remote.Caller
	Quiet  bool // don't print results as they arrive
	checks []DoctorCheck
	failed int
}

// Pass records a check that has passed.
func (d *Doctor) Pass(name, format string, args ...any) {
	d.Record(d.Caller.Style.Green("ok  "), DoctorCheck{Name: name, OK: true, Message: fmt.Sprintf(format, args...)})
}

// Fail records a check that has failed.
func (d *Doctor) Fail(name, hint, format string, args ...any) {
	d.failed++
	d.Record(d.Caller.Style.Red("FAIL"),
		DoctorCheck{Name: name, Message: fmt.Sprintf(format, args...), Hint: d.Caller.WithProgramName(hint)})
}

func (d *Doctor) note(p api.Problem, st *api.Status) {
	message := string(withBotName(p.Message, st))
	d.Record(d.Caller.Style.Dim("note"), DoctorCheck{Name: p.Code, OK: true, Message: message, Hint: p.Hint})
}

// Record keeps a check for the report, and prints it unless the doctor is quiet.
func (d *Doctor) Record(label terminal.Painted, c DoctorCheck) {
	d.checks = append(d.checks, c)
	if d.Quiet {
		return
	}
	d.Caller.Printf("%s %s\n", label, c.Message)
	if c.Hint != "" {
		d.Caller.Printf("     %s\n", d.Caller.Style.Dim(c.Hint))
	}
}

// Finish prints the results unless they are printed already, and returns the command's error.
func (d *Doctor) Finish(err error) error {
	if d.Quiet {
		err = cmp.Or(err, d.Caller.PrintJSON(d.report(err)))
	}
	if err == nil && d.failed > 0 {
		return fmt.Errorf("%w: %s", errs.ErrNotHealthy, plural.Of(d.failed, "failed check"))
	}
	return err
}

// report returns the results, given the error that ended the checks early, if any.
func (d *Doctor) report(err error) DoctorReport {
	if err != nil {
		r := DoctorReport{Checks: d.checks, Error: d.Caller.WithProgramName(err.Error())}
		if errors.Is(err, errs.ErrUnreachable) { // for scripts that alert on failed checks
			r.Checks = append(r.Checks,
				DoctorCheck{Name: "reachable", Message: r.Error, Hint: "check that the node at --http is running"})
		}
		return r
	}
	return DoctorReport{OK: d.failed == 0, Checks: d.checks}
}

func (d *Doctor) examine(ctx context.Context, client *api.Client) error {
	st, err := Status(ctx, d.Caller, client, true)
	if err != nil {
		return err
	}
	d.Pass("reachable", "node %s answers at %s", st.ID, d.Caller.Target)
	if d.Caller.Target.InGo { // a build has no name that a command could share
		d.Pass("version", "the node runs build %s", st.Version)
	} else if st.Version == d.Caller.Version {
		d.Pass("version", "the node runs the same version as this command, %s", terminal.OrDash(st.Version))
	} else {
		d.Fail("version", "use the same botnode version as the node; during an upgrade, a difference is expected",
			"the node runs version %s, but this command is version %s", terminal.OrDash(st.Version),
			terminal.OrDash(d.Caller.Version))
	}
	for _, p := range st.Problems { // listed before the readiness, because problems explain it
		if p.Code == "rules_held" { // the manual advises waiting here, until the new version has proved itself
			d.note(p, &st)
			continue
		}
		d.Fail(p.Code, p.Hint, "%s", withBotName(p.Message, &st))
	}
	for _, n := range st.Notes {
		d.note(n, &st)
	}
	missing, err := client.Ready(ctx)
	switch {
	case err != nil:
		return err
	case len(missing) == 0:
		d.Pass("ready", "the node is ready")
	default:
		d.Fail("ready", "see `botnode status` for details", "the node is not ready: %s", strings.Join(missing, ", "))
	}
	for _, b := range st.Bots {
		if w := b.Worker; w != nil && w.State == api.WorkerActive {
			d.Pass("worker", "the worker of %s is active on %s", terminal.Visible(botTitle(&b)),
				terminal.Visible(w.Where))
		}
		if w := b.Worker; w != nil && w.State == api.WorkerStopped {
			d.Pass("worker", "the worker of %s is stopped; %s", terminal.Visible(botTitle(&b)), HintResume)
		}
	}
	if st.Backups != nil {
		d.backups(st.Backups)
	}
	d.versions(&st)
	d.digests(ctx, &st)
	if st.StateHash.AppliedIndex > 0 {
		d.Pass("state", "a majority of the nodes agreed on the state at Raft log index %d", st.StateHash.AppliedIndex)
	}
	nodes, err := client.Examine(ctx)
	if err != nil {
		return err
	}
	// The problems above have already named the nodes that are down.
	nodes = slices.DeleteFunc(nodes, func(e api.Examination) bool {
		return e.Error != "" && slices.ContainsFunc(st.Nodes, func(n api.Node) bool {
			return n.ID == e.ID && !n.Alive
		})
	})
	for _, f := range checkNodes(nodes, time.Now()) {
		if !f.OK {
			d.Fail(f.Name, f.Hint, "%s", f.Message)
		} else {
			d.Pass(f.Name, "%s", f.Message)
		}
	}
	return nil
}

func (d *Doctor) versions(st *api.Status) {
	seen := make(map[string][]string)
	for _, n := range st.Nodes {
		if n.Version != "" {
			seen[n.Version] = append(seen[n.Version], n.ID)
		}
	}
	if len(seen) > 1 {
		d.Fail("version", "upgrade all nodes to the same version", "the nodes run %d different versions", len(seen))
	}
}

// digests asks every node for the digest of its replicated state, and compares the digests. Only digests that were
// taken at the same log index can be compared, so on a busy cluster there may be nothing to compare.
func (d *Doctor) digests(ctx context.Context, st *api.Status) {
	byIndex := make(map[uint64]map[string]string)
	targets := d.Caller.Target.EachNode(st)
	for _, name := range slices.Sorted(maps.Keys(targets)) {
		got, err := d.digest(ctx, targets[name])
		if err != nil {
			d.Fail("reachable", "check that the node's --http-addr is reachable from this machine",
				"node %s does not answer at %s: %s", name, targets[name], err)
			continue
		}
		if byIndex[got.AppliedIndex] == nil {
			byIndex[got.AppliedIndex] = make(map[string]string)
		}
		byIndex[got.AppliedIndex][name] = got.Digest
	}
	for index, nodes := range byIndex {
		digests := make(map[string]bool)
		for _, digest := range nodes {
			digests[digest] = true
		}
		switch {
		case len(digests) > 1:
			d.Fail("state", "stop the node that differs from the others, and start it with an empty --data-dir",
				"the nodes' states differ at Raft log index %d; checksums by node: %v", index, nodes)
		case len(nodes) > 1:
			d.Pass("state", "%s have the same state at Raft log index %d", plural.Of(len(nodes), "node"), index)
		}
	}
}

// digest asks one node for the digest of its state.
func (d *Doctor) digest(ctx context.Context, to remote.Target) (api.Digest, error) {
	client, release, err := d.Caller.Client(ctx, to)
	if err != nil {
		return api.Digest{}, err
	}
	defer release()
	return client.Digest(ctx)
}
