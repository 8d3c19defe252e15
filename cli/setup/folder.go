package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
	"github.com/botnode/botnode/worker/releases"
	"github.com/botnode/botnode/worker/survey"
)

const dotEnv = ".env"

// botFolder is what setup makes of the bot's folder, and of the one on its old server.
type botFolder struct {
	needs needs
	// err says why the folder can't be deployed. That matters only for a first deploy.
	err   error
	build *string // the value for the deploy's --build, or nil
	notes []string

	packed *pack.Packed // nil if the folder can't be packed
	// named has the paths of --files. It is nil without that flag.
	named []string
	leave []string // the paths of --leave
	// dataCopy is that of --from, or else this folder's.
	dataCopy
	serverToken string       // the bot's token on the old server
	member      string       // the folder of the workspace's member that the command starts, or ""
	memberToken string       // the bot's token in that member, on this computer
	envFile     envfile.File // the .env that goes live
	// serverSettings has the secretFiles of the old server.
	serverSettings fileset.Set
	former         former
	docker         dockerProject // of the folder of --from
}

// readBotFolder returns an error only if it can't read the old server, or if --files or --leave is wrong.
func readBotFolder(ctx context.Context, o *Options) (b *botFolder, err error) {
	b = &botFolder{dataCopy: dataCopy{source: localFolder(o.Dir)}, build: o.Build}
	if o.From != nil {
		b.source = o.From
	}
	if err := b.readPaths(o); err != nil {
		return nil, err
	}
	if b.packed = b.readCode(ctx, o); b.packed == nil {
		return b, nil
	}
	if b.dataCopy = *b.readCopy(ctx, b.source); b.unreadable != nil {
		return nil, b.unreadable
	}
	for _, name := range b.packed.Secrets() {
		if !slices.Contains(b.secretFiles, name) && !fileset.Covers(b.leave, name) {
			b.notes = append(b.notes, fmt.Sprintf("%s has no %s, and this folder's isn't sent", b.source, name))
		}
	}
	b.member = b.packed.Member(o.Command)
	if o.From != nil {
		return b, b.findServerToken(ctx)
	}
	// The step that sends these files reports an error.
	b.envFile, _ = envfile.Read(filepath.Join(o.Dir, b.envPath()))
	if b.member != "" {
		isElsewhere := func(name string) bool { return !fileset.Within(name, b.member) }
		set, _ := b.source.load(ctx, slices.DeleteFunc(slices.Clone(b.secretFiles), isElsewhere))
		b.memberToken = onlyTokenAmong(set)
	}
	return b, nil
}

// envPath returns the path of the bot's .env. A member of a workspace may have its own.
func (b *botFolder) envPath() string {
	if own := path.Join(b.member, dotEnv); slices.Contains(b.secretFiles, own) {
		return own
	}
	return dotEnv
}

func (b *botFolder) readPaths(o *Options) (err error) {
	if b.named, err = cleanPaths("--files", o.Files); err != nil {
		return err
	}
	if o.Leave, err = cleanPaths("--leave", o.Leave); err != nil {
		return err
	}
	b.leave = o.Leave
	for _, name := range b.leave {
		if fileset.Covers(b.named, name) {
			return badRequest("give --files only the paths beside it", "--leave: --files takes %s along", name)
		}
	}
	return nil
}

// cleanPaths returns nil only for nil.
func cleanPaths(flag string, given []string) (paths []string, err error) {
	paths = slices.Clone(given)
	for i, each := range given {
		if fileset.HasWildcard(each) {
			return nil, badRequest("name its folder instead", "%s: %s is a pattern", flag, each)
		}
		if paths[i], err = pack.CleanPath(each); err != nil {
			return nil, badRequest("name a file or a folder inside the bot's folder", "%s: %v", flag, err)
		}
	}
	return paths, nil
}

// readCopy finds the bot's data and secrets in a folder, and what is left behind there.
func (b *botFolder) readCopy(ctx context.Context, from source) *dataCopy {
	release := b.packed.Set
	leave := b.leave
	if folder, ok := from.(*Folder); ok {
		leave = slices.Concat(leave, folder.ofOthers)
	}
	found, err := compare(ctx, from, release, leave)
	c := &dataCopy{source: from, data: fileset.Roots(b.named), unreadable: err}
	if err != nil {
		return c
	}
	var differing []string
	for _, f := range found.differing() {
		differing = append(differing, f.name)
	}
	c.secretFiles = secretsAmong(fileset.Uncovered(leave, differing), b.packed)
	if b.named == nil {
		var unseen []string
		if !found.isOfServer {
			unseen = proposeData(found.files, release, c.secretFiles)
		}
		c.data = found.data(c.secretFiles, unseen)
	}
	taken := fileset.Roots(c.data, c.secretFiles)
	c.files = found.files
	c.files = c.filesIn(taken...)
	c.left = found.leftBehind(taken)
	differsInRelease := slices.DeleteFunc(differing, func(name string) bool { return release.Get(name) == nil })
	c.overriding = slices.DeleteFunc(taken, func(root string) bool {
		return !slices.ContainsFunc(differsInRelease, func(name string) bool { return fileset.Within(name, root) })
	})
	return c
}

// readCode finds out what a deploy would send, and what that needs. It returns nil if the folder can't be packed.
func (b *botFolder) readCode(ctx context.Context, o *Options) *pack.Packed {
	var install string
	if o.Install != nil {
		install = *o.Install
	}
	packed, err := pack.Release(ctx, pack.Options{
		Dir: o.Dir, Include: o.Include, Replicated: b.named, MaxBytes: fsm.MaxReleaseBytes,
	})
	hasCommand := len(o.Command) > 0 // otherwise the plan asks for one, unless a chosen copy brings it
	if b.err = err; err != nil {
		if hasCommand {
			b.needs, _ = needsOf(fileset.Set{}, o.Command, install) // without files, nothing can be wrong with them
		}
		return nil
	}
	if !hasCommand {
		return packed
	}
	b.needs, b.err = needsOf(packed.Set, o.Command, install)
	if install == "" {
		b.err = cmp.Or(b.err, checkWorkspace(packed))
	}
	b.chooseBuild(packed, o.Command)
	mayMakeProgram := install != "" || b.build != nil
	if b.err == nil && !mayMakeProgram && !survey.HasProgram(o.Dir, o.Command) {
		b.err = errs.WithHint(fmt.Errorf("this folder has no program for `%s`", shellword.Join(o.Command)),
			"run this command in the bot's folder, and check the command after --; --build COMMAND builds the bot")
	}
	if b.err == nil && !mayMakeProgram {
		b.err = cmp.Or(packed.AddProgram(o.Command), packed.CheckCommand(o.Command))
	}
	if b.err == nil && install == "" && (b.build == nil || *b.build == "") {
		b.err = packed.CheckIgnoredScript(o.Command)
	}
	return packed
}

// checkWorkspace is that of a deploy, with the cure for a setup.
func checkWorkspace(packed *pack.Packed) error {
	err := packed.CheckWorkspace()
	if member, ok := errors.AsType[*pack.MemberError](err); ok {
		return errs.WithHint(member,
			fmt.Sprintf("run this command in %s, and end it with: %s", member.Root, member.Arguments))
	}
	return err
}

// chooseBuild takes the build without which the bot would lack something, unless the user has given one.
func (b *botFolder) chooseBuild(packed *pack.Packed, command []string) {
	found := packed.Build(command, releases.PackageManager(packed.Set))
	if b.build != nil {
		if note := packed.BuildNote(found, *b.build); note != "" {
			b.notes = append(b.notes, note)
		}
	} else if len(found.Lacks) > 0 && len(found.Steps) > 0 {
		b.build = new(found.Command())
	}
}

// secretsAmong returns those files that look like the bot's settings. The release lacks them all, or has others.
func secretsAmong(files []string, packed *pack.Packed) []string {
	known := packed.Secrets()
	return slices.DeleteFunc(slices.Clone(files), func(name string) bool {
		inUsualFolder := slices.Contains([]string{".", "config", "src"}, path.Dir(name))
		hasUsualName := name == dotEnv || filekind.Is(name, filekind.Settings)
		isCompiled := packed.Set.Get(strings.TrimSuffix(name, ".js")+".ts") != nil
		looksSecret := inUsualFolder && hasUsualName && !isCompiled
		return !looksSecret && !slices.Contains(known, name)
	})
}

// tokenCandidate matches the words of a file that may be a Discord token.
var tokenCandidate = regexp.MustCompile(`[\w.-]{50,}`)

// findServerToken looks for the bot's token in the secrets of the old server.
func (b *botFolder) findServerToken(ctx context.Context) error {
	set, err := b.source.load(ctx, b.secretFiles)
	if err != nil {
		return err
	}
	b.envFile = envfile.Parse(textOf(set, b.envPath()))
	b.serverToken = onlyTokenAmong(set)
	b.serverSettings = set
	return nil
}

// onlyTokenAmong returns the Discord token that some files have, or "" if they have none or several.
func onlyTokenAmong(set fileset.Set) string {
	tokens := map[string]bool{}
	for f := range set.All() {
		for _, word := range tokenCandidate.FindAllString(withoutComments(textOf(set, f.Path)), -1) {
			if configfile.IsToken(word) {
				tokens[word] = true
			}
		}
	}
	if len(tokens) != 1 {
		return ""
	}
	return slices.Collect(maps.Keys(tokens))[0]
}

// envFileNote says what a bot needs that got the values of its .env from systemd, Docker or a shell. It returns "" if
// no .env is sent.
func (b *botFolder) envFileNote() string {
	if !slices.Contains(b.secretFiles, b.envPath()) || b.docker.app != nil { // the container's variables come along
		return ""
	}
	file := pathWord(b.envPath())
	cure := "botnode env import " + file
	if _, isLocal := b.source.(localFolder); !isLocal { // this folder's .env may have other values
		cure = "botnode files get " + file + " --out - | botnode env import"
	}
	return "the bot has to read .env itself, as with dotenv; if it doesn't, run `" + cure + "` after this command"
}
