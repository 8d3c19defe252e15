package deploy

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
)

// This file keeps the folder of one bot from replacing the code of another.

// folderBot is a bot whose token is in a folder.
type folderBot struct {
	id   string // the token's first part, which is public
	file string
}

// botsIn returns the bots whose tokens are in a folder's .env, ecosystem file and files of settings.
func botsIn(dir string) (bots []folderBot) {
	add := func(file, token string) {
		if token, _ = input.CleanToken(token); configfile.IsToken(token) { // "" after an error
			bots = append(bots, folderBot{id: botIDOf(token), file: file})
		}
	}
	env, _ := envfile.Read(filepath.Join(dir, start.EnvFile)) // a file that can't be read names no bot
	for _, entry := range env.ByName() {
		for _, value := range entry.Readings {
			add(start.EnvFile, value)
		}
	}
	if name := pm2.FindFile(dir); name != "" { // only its text is read: a deploy runs nothing on this computer
		for _, token := range configfile.Tokens(filepath.Join(dir, name)) {
			add(name, token)
		}
	}
	for _, folder := range start.ConfigFolders {
		entries, _ := os.ReadDir(filepath.Join(dir, folder)) // the folder may be missing
		for _, entry := range entries {
			if name := path.Join(folder, entry.Name()); filekind.Is(name, filekind.Settings) {
				for _, token := range configfile.Tokens(filepath.Join(dir, name)) {
					add(name, token)
				}
			}
		}
	}
	return bots
}

func botIDOf(token string) string {
	id, _, _ := strings.Cut(token, ".")
	return id
}

// hasProjectsBot reports whether one of some bots is the project's, or nothing tells which bot that is.
func hasProjectsBot(ctx context.Context, c *api.Client, secrets *project.Secrets, bots []folderBot) bool {
	has := func(id string) bool { return slices.ContainsFunc(bots, func(b folderBot) bool { return b.id == id }) }
	if has(botIDOf(secrets.BotToken)) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
	defer cancel()
	status, _ := c.Status(ctx, false) // after an error, the project's token decides
	isKnown := secrets.BotToken != ""
	for _, bot := range status.Bots {
		if has(base64.RawStdEncoding.EncodeToString([]byte(bot.UserID))) {
			return true
		}
		isKnown = isKnown || bot.UserID != ""
	}
	return !isKnown
}

// ConfirmBot asks before a deploy from a project's folder that has only tokens of other bots. It remembers a yes.
func (a CodeCommands) ConfirmBot(ctx context.Context, c *api.Client, plan *Plan, yes bool) error {
	dir := a.Target.BotFolder
	if dir == "" { // setup runs this deploy, or the user has named both the cluster and the admin token
		return nil
	}
	_, secrets, err := a.FindProject(dir)
	if err != nil {
		return err
	}
	bots := botsIn(dir)
	i := slices.IndexFunc(bots, func(b folderBot) bool { return !secrets.AllowsOtherBot(dir, b.id) })
	if i < 0 || hasProjectsBot(ctx, c, secrets, bots) {
		return nil
	}
	what := fmt.Sprintf("%s has the Discord token of another bot than the one that %s deploys to",
		terminal.Visible(bots[i].file), project.FileName)
	const cure = "for a second bot, delete " + project.FileName + " in this folder, and run `botnode setup`"
	answered := yes
	if !yes {
		yes, answered = plan.Ask(ctx, plan.WithProgramName(what+"; "+cure+".\n"+
			"Is it a bot for tests, and is this folder to replace the code of the bot that runs?"))
	}
	if !yes {
		hint := cure
		if !answered {
			hint += ". If the token is that of a bot for tests, pass --yes, which is remembered"
		}
		return errs.WithHint(fmt.Errorf("%w: nothing was changed, because %s", errs.ErrRefused, what), hint)
	}
	for _, bot := range bots {
		if err := secrets.AllowOtherBot(dir, bot.id); err != nil {
			plan.Warnf("the next deploy will ask again: %s\n", terminal.Visible(err.Error()))
		}
	}
	return nil
}

// checkProject refuses a folder of another project than the one that the cluster runs, unless the cluster was found by
// the folder's project file. Variables that name a cluster often stay in a shell after a change of folder.
func (p *Plan) checkProject(dir string, base *api.ReleaseSums) error {
	if p.isProjectsCluster || p.allowsOtherBot {
		return nil
	}
	file, err := project.Find(dir)
	if err != nil {
		return nil //nolint:nilerr // a folder without a valid project file has no id to compare
	}
	return refuseOtherProject(file, base.Project, "to replace that bot with this folder, pass --yes")
}

// checkProjectHere is checkProject for the commands that change a bot's files, variables or release from within the
// working directory.
func checkProjectHere(ctx context.Context, a *remote.Caller, c *api.Client) error {
	file, err := project.Find(".")
	if err != nil || a.Target.BotFolder != "" || a.IsForSetup {
		return nil //nolint:nilerr // a folder without a valid project file has no id to compare
	}
	ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
	defer cancel()
	base, err := c.Releases().Sums(ctx)
	if remote.IsTemporary(err) {
		return err // the command's own request might succeed a moment later, unchecked
	}
	// After a lasting error there is no id: the cluster takes no deploys, or the command will report the error itself.
	return refuseOtherProject(file, base.Project, "to change that bot, run the command outside of this folder")
}

// refuseOtherProject returns an error if the running release has a project's id, and file has another.
func refuseOtherProject(file *project.File, runningID, ifMeant string) error {
	if runningID == "" || runningID == file.ID {
		return nil
	}
	err := fmt.Errorf("%w: nothing was changed, because the cluster runs another bot: its project has the id %s, "+
		"and %s has %s", errs.ErrRefused, terminal.Visible(runningID), terminal.Visible(file.Path()), file.ID)
	return errs.WithHint(err, "check --http, BOTNODE_HTTP, and BOTNODE_ADMIN_TOKEN or its file, which may be left "+
		"from the other bot; "+ifMeant)
}
