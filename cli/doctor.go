package cli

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
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/operator/errs"
)

func (a viewCommands) doctor(discord *cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: "doctor [flags]", Short: "Check a node and its cluster, and suggest fixes", Args: exactly(),
		Long: "Check that the node is reachable, is ready, and has the same version as this program. " +
			"Compare the nodes' states. On every node, check the clock, disk space, " +
			"fsync latency, TCP and UDP connectivity, replication lag and certificate. " +
			"Say how old the newest backups are. Exits with 1 if a check fails.",
	}
	c.AddCommand(discord)
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.remote(c, readTimeout, func(ctx context.Context, client *api.Client, _ []string) error {
		d := &doctor{a: a.caller, quiet: *asJSON, checks: []doctorCheck{}}
		return d.finish(d.examine(ctx, client))
	})
}

// doctorReport is the output of `doctor --json`.
type doctorReport struct {
	OK     bool          `json:"ok"`
	Checks []doctorCheck `json:"checks"`
	Error  string        `json:"error,omitempty"` // why the remaining checks couldn't run
}

// doctorCheck is the result of one check.
type doctorCheck struct {
	Name    string `json:"name"`
	OK      bool   `json:"ok"`
	Skipped bool   `json:"skipped,omitempty"` // neither ok nor failed
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
}

// doctor runs the checks and collects their results.
type doctor struct {
	a      *caller
	quiet  bool // don't print results as they arrive
	checks []doctorCheck
	failed int
}

func (d *doctor) ok(name, format string, args ...any) {
	d.record(d.a.style.green("ok  "), doctorCheck{Name: name, OK: true, Message: fmt.Sprintf(format, args...)})
}

func (d *doctor) fail(name, hint, format string, args ...any) {
	d.failed++
	d.record(d.a.style.red("FAIL"),
		doctorCheck{Name: name, Message: fmt.Sprintf(format, args...), Hint: d.a.withProgramName(hint)})
}

func (d *doctor) note(p api.Problem, st *api.Status) {
	message := string(withBotName(p.Message, st))
	d.record(d.a.style.dim("note"), doctorCheck{Name: p.Code, OK: true, Message: message, Hint: p.Hint})
}

func (d *doctor) record(label painted, c doctorCheck) {
	d.checks = append(d.checks, c)
	if d.quiet {
		return
	}
	d.a.printf("%s %s\n", label, c.Message)
	if c.Hint != "" {
		d.a.printf("     %s\n", d.a.style.dim(c.Hint))
	}
}

// finish prints the results unless they are printed already, and returns the command's error.
func (d *doctor) finish(err error) error {
	if d.quiet {
		err = cmp.Or(err, d.a.printJSON(d.report(err)))
	}
	if err == nil && d.failed > 0 {
		return fmt.Errorf("%w: %s", errs.ErrNotHealthy, plural.Of(d.failed, "failed check"))
	}
	return err
}

// report returns the results, given the error that ended the checks early, if any.
func (d *doctor) report(err error) doctorReport {
	if err != nil {
		r := doctorReport{Checks: d.checks, Error: d.a.withProgramName(err.Error())}
		if errors.Is(err, errs.ErrUnreachable) { // for scripts that alert on failed checks
			r.Checks = append(r.Checks,
				doctorCheck{Name: "reachable", Message: r.Error, Hint: "check that the node at --http is running"})
		}
		return r
	}
	return doctorReport{OK: d.failed == 0, Checks: d.checks}
}

func (d *doctor) examine(ctx context.Context, client *api.Client) error {
	st, err := d.a.status(ctx, client, true)
	if err != nil {
		return err
	}
	d.ok("reachable", "node %s answers at %s", st.ID, d.a.target)
	if d.a.target.inGo { // a build has no name that a command could share
		d.ok("version", "the node runs build %s", st.Version)
	} else if st.Version == d.a.version {
		d.ok("version", "the node runs the same version as this command, %s", orDash(st.Version))
	} else {
		d.fail("version", "use the same botnode version as the node; during an upgrade, a difference is expected",
			"the node runs version %s, but this command is version %s", orDash(st.Version), orDash(d.a.version))
	}
	for _, p := range st.Problems { // listed before the readiness, because problems explain it
		if p.Code == "rules_held" { // the manual advises waiting here, until the new version has proved itself
			d.note(p, &st)
			continue
		}
		d.fail(p.Code, p.Hint, "%s", withBotName(p.Message, &st))
	}
	for _, n := range st.Notes {
		d.note(n, &st)
	}
	missing, err := client.Ready(ctx)
	switch {
	case err != nil:
		return err
	case len(missing) == 0:
		d.ok("ready", "the node is ready")
	default:
		d.fail("ready", "see `botnode status` for details", "the node is not ready: %s", strings.Join(missing, ", "))
	}
	for _, b := range st.Bots {
		if w := b.Worker; w != nil && w.State == api.WorkerActive {
			d.ok("worker", "the worker of %s is active on %s", visible(botTitle(&b)), visible(w.Where))
		}
		if w := b.Worker; w != nil && w.State == api.WorkerStopped {
			d.ok("worker", "the worker of %s is stopped; %s", visible(botTitle(&b)), hintResume)
		}
	}
	if st.Backups != nil {
		d.backups(st.Backups)
	}
	d.versions(&st)
	d.digests(ctx, &st)
	if st.StateHash.AppliedIndex > 0 {
		d.ok("state", "a majority of the nodes agreed on the state at Raft log index %d", st.StateHash.AppliedIndex)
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
			d.fail(f.Name, f.Hint, "%s", f.Message)
		} else {
			d.ok(f.Name, "%s", f.Message)
		}
	}
	return nil
}

func (d *doctor) versions(st *api.Status) {
	seen := make(map[string][]string)
	for _, n := range st.Nodes {
		if n.Version != "" {
			seen[n.Version] = append(seen[n.Version], n.ID)
		}
	}
	if len(seen) > 1 {
		d.fail("version", "upgrade all nodes to the same version", "the nodes run %d different versions", len(seen))
	}
}

// withSameScheme returns the URL of another node's API at addr. The URL uses TLS if own, the URL of the node in use,
// does. There is no fallback to plain HTTP, which would expose the token.
func withSameScheme(own, addr string) string {
	if strings.HasPrefix(own, "https://") {
		return "https://" + addr
	}
	return addr
}

// digests asks every node for the digest of its replicated state, and compares the digests. Only digests that were
// taken at the same log index can be compared, so on a busy cluster there may be nothing to compare.
func (d *doctor) digests(ctx context.Context, st *api.Status) {
	byIndex := make(map[uint64]map[string]string)
	targets := d.a.target.eachNode(st)
	for _, name := range slices.Sorted(maps.Keys(targets)) {
		got, err := d.digest(ctx, targets[name])
		if err != nil {
			d.fail("reachable", "check that the node's --http-addr is reachable from this machine",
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
			d.fail("state", "stop the node that differs from the others, and start it with an empty --data-dir",
				"the nodes' states differ at Raft log index %d; checksums by node: %v", index, nodes)
		case len(nodes) > 1:
			d.ok("state", "%s have the same state at Raft log index %d", plural.Of(len(nodes), "node"), index)
		}
	}
}

// digest asks one node for the digest of its state.
func (d *doctor) digest(ctx context.Context, to target) (api.Digest, error) {
	client, release, err := d.a.client(ctx, to)
	if err != nil {
		return api.Digest{}, err
	}
	defer release()
	return client.Digest(ctx)
}
