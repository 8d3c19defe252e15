package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

func (a deployCommands) rollback() *cobra.Command {
	c := &cobra.Command{
		Use: "rollback [NUMBER]", Short: "Go back to an earlier release", Args: optionally("NUMBER"),
		Long: "Deploy a release again: by default the earlier one that ran most recently. " +
			"0 is the code in the nodes' own folders. The bot's files stay as they are, even if a migration has " +
			"changed them. " +
			"Needs a token with the deploy right, and has the exit codes of `botnode deploy`.",
	}
	return a.deploying(c, func(ctx context.Context, n *anyNode, args []string) (any, error) {
		if err := a.checkProjectHere(ctx, &n.client); err != nil {
			return nil, err
		}
		r, err := newRollout(ctx, n)
		if err != nil {
			return nil, err
		}
		if r.number, err = rollbackTarget(&r.list, args); err != nil {
			return nil, err
		}
		r.id = findRelease(&r.list, r.number).ID
		err = n.ask(ctx, func(ctx context.Context, c *api.Client) error {
			return c.Releases().Rollback(ctx, r.number, r.list.Revision)
		})
		if err != nil {
			return nil, err
		}
		if r.number == 0 && !r.list.OwnCode { // the migration of a first deploy is ended, and no start follows
			err := r.ask(ctx, r.readList)
			r.printf("the deploy is cancelled, and the bot doesn't run until another succeeds\n")
			return rolloutResult{Current: r.list.Current, Worker: r.list.Worker}, err
		}
		r.warnOfMigratedFiles(func(release api.Release) bool {
			servedLast := release.Number == r.list.Current || hasServed(release) && !release.WasRolledBack
			return release.Number > r.number && servedLast
		})
		r.tellOfEarlierCommand()
		result, err := r.follow(ctx, 0)
		if err == nil {
			a.backUpProject(ctx, &n.client, n.printer, api.OccasionRollback) // or a restore would undo the rollback
		}
		return result, err
	})
}

// rollbackTarget returns the number of the release that `botnode rollback` goes back to, where 0 stands for the code in
// the nodes' own folders. Unless args names a release, the target is the newest release before the current one that has
// served. While a newer release is being installed, the target is the current release, so the rollback cancels that
// deploy.
func rollbackTarget(list *api.ReleaseList, args []string) (uint64, error) {
	if len(args) > 0 {
		number, err := strconv.ParseUint(args[0], 10, 64)
		if err != nil {
			return 0, usagef("%q is not the number of a release; `botnode releases` lists them", args[0])
		}
		return number, nil
	}
	from := list.Current
	if list.Next > from {
		from++
	} else if list.Previous != 0 && list.Previous < from { // any releases in between were rolled back
		return list.Previous, nil
	}
	for _, r := range slices.Backward(list.Releases) {
		usable := hasServed(r) || r.Number == list.Next
		if r.Number < from && usable {
			return r.Number, nil
		}
	}
	if findRelease(list, list.Current).Migration == api.MigrationDue {
		return 0, nil // this ends the migration, even if no node has code in its own folder
	}
	if from == 0 || !list.OwnCode {
		return 0, errs.WithHint(fmt.Errorf("%w: there is no older release that has served", errs.ErrRefused),
			"`botnode releases` lists those that are kept")
	}
	return 0, nil
}

func (a deployCommands) releases() *cobra.Command {
	c := &cobra.Command{Use: "releases", Short: "List the releases of the bot's code", Args: exactly()}
	return query(a.caller, c, func(ctx context.Context, c *api.Client, _ []string) (api.ReleaseList, error) {
		return c.Releases().List(ctx)
	}, a.showReleases)
}

func (a deployCommands) showReleases(list api.ReleaseList) {
	if len(list.Releases) == 0 {
		a.printf("there are no releases; `botnode deploy` makes one\n")
		return
	}
	t := newTable(a.style, ">release", "state", "commit", "created", "by", ">files", ">size", "")
	for _, r := range slices.Backward(list.Releases) {
		created := time.UnixMilli(r.CreatedMS).Local().Format(time.DateTime)
		t.add(r.Number, r.State, orDash(r.Commit), created, r.By, r.Files, bytesText(uint64(r.SizeBytes)), r.Why)
	}
	a.printf("%s\n", t)
	a.showCommands(list.Releases)
	a.printf("%s\n", visible(servingText(&list)))
}

// findRelease returns the release with this number. If the list doesn't have it, only the result's Number is set.
func findRelease(list *api.ReleaseList, number uint64) api.Release {
	if i := slices.IndexFunc(list.Releases, func(r api.Release) bool { return r.Number == number }); i >= 0 {
		return list.Releases[i]
	}
	return api.Release{Number: number}
}

// newestRelease returns the release of the last deploy, or the zero value.
func newestRelease(list *api.ReleaseList) api.Release {
	if len(list.Releases) == 0 {
		return api.Release{}
	}
	return list.Releases[len(list.Releases)-1]
}

// hasServed reports whether a release serves, or has served until another took its place.
func hasServed(r api.Release) bool {
	return r.State == api.ReleaseTrial || r.State == api.ReleaseLive || r.State == api.ReleaseReplaced
}

func releaseTitle(r api.Release) string {
	if r.Number == 0 {
		return "the code in the nodes' own folders"
	}
	return api.WorkerRelease{Number: r.Number, Commit: r.Commit}.String()
}

// servingText says which release is running, and where.
func servingText(list *api.ReleaseList) string {
	switch w := list.Worker; {
	case w.Where != "":
		return releaseTitle(findRelease(list, w.Release)) + " serves on " + w.Where
	case list.Current == 0 && !list.OwnCode:
		return "the bot doesn't run until a deploy succeeds"
	case w.Stopped:
		return "the bot is stopped; `botnode resume` starts " + releaseTitle(findRelease(list, list.Current))
	}
	return "no worker process is active, and botnode tries to start " + releaseTitle(findRelease(list, list.Current))
}
