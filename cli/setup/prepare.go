package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file completes the command line from the project file, the project's secrets and the bot's folder.

const (
	exampleInGo = "botnode setup root@a root@b root@c"
	example     = exampleInGo + " -- node bot.js"
)

func badRequest(hint, format string, args ...any) error {
	return errs.WithHint(fmt.Errorf("%w: %s", errs.ErrBadRequest, fmt.Sprintf(format, args...)), hint)
}

func (r *run) prepare(ctx context.Context) (err error) {
	if err := r.readProject(); err != nil {
		return err
	}
	if err := r.recognizeGo(ctx); err != nil {
		return err
	}
	if err := r.completeRequest(); err != nil {
		return err
	}
	if err := r.addS3(ctx); err != nil {
		return err
	}
	if r.binaries, err = newBinaries(r.Binary); err != nil {
		return err
	}
	return r.readBot(ctx)
}

// readBot reads the bot's code, and the folder with its data.
func (r *run) readBot(ctx context.Context) (err error) {
	if r.inGo {
		r.bot = &botFolder{}
	} else if r.Uninstall {
		r.bot = &botFolder{} // the code that counts is the cluster's
		r.bot.former.tokenInText = onlyTokenIn(r.Dir, pm2.FindFile(r.Dir))
	} else if r.bot, err = r.readFolder(ctx); err != nil {
		return err
	}
	if err := r.findToken(); err != nil {
		return err
	}
	return r.adoptEarlierProject()
}

// readFolder first reads what Docker and pm2 know, since the one may have the data, and the other the command.
func (r *run) readFolder(ctx context.Context) (_ *botFolder, err error) {
	var docker dockerProject
	if r.From != nil {
		if err := ssh.Greet(ctx, r.From.Host); err != nil {
			return nil, fmt.Errorf("--from: %w", err)
		}
		if docker, err = r.From.readProject(ctx, r.choices()); err != nil {
			return nil, err
		}
	}
	underPM2, err := r.readFormer(ctx, docker.app)
	if err != nil {
		return nil, err
	}
	b, err := readBotFolder(ctx, &r.Options)
	if err != nil {
		return nil, err
	}
	b.former = underPM2
	b.docker = docker
	b.docker.checkSettings(b.envPath(), b.serverSettings)
	b.isSaved = underPM2.isSaved
	return b, nil
}

func (r *run) notBots() []string { return (&facts{known: *r.secrets, request: r.Options}).notBots() }

func (r *run) choices() choices {
	leave, _ := cleanPaths("--leave", r.Leave) // readPaths reports the errors
	files, _ := cleanPaths("--files", r.Files)
	return choices{notBots: r.notBots(), leave: leave, files: files, accept: r.Accept}
}

func (r *run) readProject() (err error) {
	r.file, err = project.Read(r.Dir)
	if errors.Is(err, project.ErrNoFile) {
		r.file = project.New(r.Dir)
	} else if err != nil {
		return err
	}
	r.secrets, err = r.file.Secrets(r.Env)
	return err
}

// completeRequest takes the hosts and the command from the project file, unless the command line has them.
func (r *run) completeRequest() error {
	isRemoved := func(h ssh.Host) bool {
		return slices.ContainsFunc(r.Remove, func(removed ssh.Host) bool { return nodeName(removed) == nodeName(h) })
	}
	if i := slices.IndexFunc(r.Hosts, isRemoved); i >= 0 {
		return badRequest("a machine that was wiped needs no --remove", "%s is both among the hosts and in --remove",
			r.Hosts[i])
	}
	if len(r.Hosts) == 0 {
		r.Hosts = slices.DeleteFunc(slices.Clone(r.file.Hosts), isRemoved)
		// The file may be a stranger's, and its hosts would get the bot's token.
		if i := slices.IndexFunc(r.Hosts, func(h ssh.Host) bool { return !r.secrets.MadeFor(h) }); i >= 0 {
			return badRequest("if the hosts are yours, name them: botnode setup "+strings.Join(ssh.Texts(r.Hosts), " "),
				"%s lists %s, which you have never set up from this computer", project.FileName, r.Hosts[i])
		}
	}
	if len(r.Hosts) == 0 && r.Uninstall {
		return badRequest("run it in the bot's folder, or name the hosts", "this folder has no %s", project.FileName)
	}
	if len(r.Hosts) == 0 {
		line := example
		if r.inGo {
			line = exampleInGo
		}
		return badRequest("for example: "+line, "name the machines that are to run the bot")
	}
	if r.Uninstall {
		return nil
	}
	if len(r.Command) == 0 {
		r.Command = r.file.Command
	}
	for name := range r.Addrs {
		if !slices.ContainsFunc(r.Hosts, func(h ssh.Host) bool { return h.Name == name }) {
			return badRequest("write it as --addr HOST=IP, without the user", "--addr: %s isn't among the hosts", name)
		}
	}
	return checkText(r.Command, r.Settings)
}

// findToken chooses the bot's Discord token. The one of the old server comes first, because the folder on a laptop
// often has that of a bot for tests. For the same reason a project keeps its token if the folder has another bot's.
func (r *run) findToken() (err error) {
	if r.token = r.tokenOfFolders(); r.token == "" {
		r.token, err = r.BotToken()
	}
	kept := r.secrets.BotToken
	inText := r.bot.former.tokenInText
	// If the project already has a token of the same bot, the one in pm2's file may have been reset at Discord since.
	projectHasThatBot := kept != "" && botOf(inText) == botOf(kept)
	if r.token == "" && err == nil && !projectHasThatBot {
		r.token = inText
	}
	if kept != "" && botOf(r.token) != botOf(kept) {
		if r.token != "" {
			r.printf("this folder has the Discord token of another bot; the project keeps the token that it has. "+
				"To set up that other bot, first delete %s here\n", project.FileName)
		}
		r.hasOtherToken = r.token != "" && !r.secrets.AllowsOtherBot(r.Dir, botOf(r.token))
		r.token = kept
		return nil
	}
	return err
}

// tokenOfFolders returns a token that overrides those that BotToken finds. As under pm2, a variable of the app
// overrides a .env beside it. A token that the user has set for this command overrides that of this folder's app.
func (r *run) tokenOfFolders() string {
	f := &r.bot.former
	if f.isSaved {
		return cmp.Or(f.token, r.bot.serverToken)
	}
	for _, name := range []string{"BOTNODE_TOKEN", "DISCORD_TOKEN"} {
		if value, _ := r.Env(name); value != "" {
			return r.bot.serverToken
		}
	}
	return cmp.Or(r.bot.serverToken, f.token, r.bot.memberToken)
}

// adoptEarlierProject continues this computer's project for the same bot, if the folder has lost its project file or is
// another copy. A new project would know nothing of the bot's cluster, and might make a second one.
func (r *run) adoptEarlierProject() (err error) {
	if len(r.file.Hosts) > 0 || r.token == "" {
		return nil
	}
	for id, other := range r.secrets.OfAllProjects() {
		if botOf(other.BotToken) == botOf(r.token) {
			r.file.ID = id
			r.secrets = other
		}
	}
	return nil
}

// botOf returns the first part of a Discord token. That part is the bot's id, which is public, and stays when the token
// is reset. botOf returns "" for a text that has no such part.
func botOf(token string) string {
	id, _, found := strings.Cut(token, ".")
	if !found {
		return ""
	}
	return id
}
