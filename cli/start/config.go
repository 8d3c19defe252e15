package start

import (
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/author/settings"
	"github.com/botnode/botnode/internal/diagnostics/logtail"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/storage/offsite"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/files"
	"github.com/botnode/botnode/worker/link"
)

// Config is what start runs: flags, environment and file put together.
type Config struct {
	LogConfig
	Node        node.Options
	HTTPAddr    string
	HTTPCert    [2]string // files of the certificate and of its key, "" for none
	metricsAddr string
	proxy       proxyConfig
	Settings    link.Settings   // of a worker
	worker      *worker.Options // nil without a command
	files       files.Paths
	ownPaths    []string // the node's own files and folders, which must not be replicated
	AdminToken  string
	rejoin      bool
	Notes       []string // notes on the configuration, logged at startup
	unknown     []input.UnknownVariable
	offsite     *offsite.Target // nil for none
	credentials offsite.Source  // for offsite
	self        inspector
	keyFiles    []string
	workDir     string // the working directory, with links unresolved; "" if unknown
	// release is the directory that workDir resolved to at the start. It is "" unless workDir is reached through a
	// symbolic link, which a deploy tool may repoint.
	release    string
	logDropped func() int // set by logger
}

// Config builds the Config from the flags, the environment and the file. It returns only usage errors.
func (a *Starter) Config(fs *pflag.FlagSet) (*Config, error) {
	seeded, err := a.resolve(fs)
	if err != nil {
		return nil, err
	}
	f := new(input.File)
	if path := input.Text(fs, "config"); path != "" {
		if f, err = input.ReadFile(path); err != nil {
			return nil, err
		}
	}
	c, err := a.Merge(fs, f, seeded)
	if err != nil {
		return nil, err
	}
	if c.AdminToken, err = a.Env.AdminToken(); err != nil {
		return nil, err
	}
	if c.Node.OutsideKeys, err = ReadOutsideKeys(input.Text(fs, "data-key-file")); err != nil {
		return nil, err
	}
	if err := checkKeyIsOutside(input.Text(fs, "data-key-file"), c.Node.DataDir); err != nil {
		return nil, err
	}
	if err := c.joinToken(input.Text(fs, "join-token-file")); err != nil {
		return nil, err
	}
	if err := a.loadTokens(c, fs, f); err != nil {
		return nil, err
	}
	c.keyFiles = a.keyFiles(fs, f, c.Node.DataDir)
	c.noteEnvironment(fs, a.Options.Environ())
	own, err := appValues(f, c.Node.Bots)
	if err != nil {
		return nil, err
	}
	webhook, err := c.alerts(fs)
	if err != nil {
		return nil, err
	}
	own.Secrets = append(own.Secrets, webhook)
	c.Node.Hide = redact.New(own.Secrets)
	c.Node.Secrets = []string{c.AdminToken, c.Node.JoinToken}
	c.self = newInspector(c, fs)
	c.self.secrets = slices.Concat(c.self.secrets, own.Secrets, own.Others)
	if err := c.findCredentials(); err != nil {
		return nil, err
	}
	return c, nil
}

// noteEnvironment records unknown variables and suspicious paths, so that the log can point them out.
func (c *Config) noteEnvironment(fs *pflag.FlagSet, environ []string) {
	var bots []string
	for _, b := range c.Node.Bots {
		bots = append(bots, b.Name)
	}
	c.unknown = input.UnknownVariables(environ, bots)
	for _, d := range input.InScope(input.ScopeStart) {
		if path := input.Text(fs, d.Name); d.Value == "DIR" && strings.HasPrefix(path, "~/") {
			c.Notes = append(c.Notes,
				"--"+d.Name+" "+path+" uses an existing directory that is literally named ~, "+
					"not your home directory. To use your home directory, stop the node and move the data there")
		}
	}
}

// appValues returns the values of the programs' own settings, which handlers may quote in their errors.
func appValues(f *input.File, bots []*node.Bot) (v settings.Values, err error) {
	v.AddEnviron(os.Environ()) // where Bot.Settings reads them
	for _, b := range bots {
		app, err := f.Settings(b.Name)
		if err != nil {
			return v, err
		}
		v.AddFile(app)
	}
	return v, nil
}

// resolve fills flags from the environment. It returns which seed flags were set on the command line or in the
// environment, because those override the file.
func (a *Starter) resolve(fs *pflag.FlagSet) (map[string]bool, error) {
	if err := a.Env.Fill(fs, input.ScopeStart, input.ScopeSeed); err != nil {
		return nil, err
	}
	seeded := make(map[string]bool)
	for _, d := range input.InScope(input.ScopeSeed) {
		seeded[d.Name] = fs.Changed(d.Name)
	}
	return seeded, nil
}

// Merge merges the flags and a file, and runs every check that doesn't need the node's machine, so
// that `config check` rejects what start rejects.
func (a *Starter) Merge(fs *pflag.FlagSet, f *input.File, seeded map[string]bool) (*Config, error) {
	if err := f.Fill(fs); err != nil {
		return nil, err
	}
	c := &Config{HTTPAddr: input.Text(fs, "http-addr"), metricsAddr: input.Text(fs, "metrics-addr")}
	c.HTTPCert = [2]string{input.Text(fs, "http-tls-cert"), input.Text(fs, "http-tls-key")}
	if (c.HTTPCert[0] == "") != (c.HTTPCert[1] == "") {
		return nil, terminal.Usagef("--http-tls-cert and --http-tls-key must be set together")
	}
	c.rejoin = input.BoolFlag(fs, "rejoin")
	var err error
	if c.LogConfig, err = logOptions(fs); err != nil {
		return nil, err
	}
	if c.proxy, err = proxyOptions(fs); err != nil {
		return nil, err
	}
	if c.Settings, err = workerSettings(fs); err != nil {
		return nil, err
	}
	if err := checkFiles(fs); err != nil {
		return nil, err
	}
	if c.Node, err = a.nodeOptions(fs); err != nil {
		return nil, err
	}
	if c.offsite, err = offsiteTarget(fs, c.Node.Backup); err != nil {
		return nil, err
	}
	return c, a.addBots(c, fs, f, seeded)
}

// LogNotes logs the notes on the configuration.
func (c *Config) LogNotes(log *zap.Logger) {
	for _, note := range c.Notes {
		log.Info(note)
	}
	warnOfBackups(&c.Node, log)
	c.warnOfRelease(log)
	c.warnOfProject(log)
	warnOfReadable(log, c.keyFiles...)
	for _, u := range c.unknown {
		log.Warn(u.String(), zap.String("code", "unknown_variable"))
	}
}

// Logger makes the node's log. Its tail is kept in memory.
func (a *Starter) Logger(c *Config) *zap.Logger {
	c.self.log = logtail.New(MaxLogTail)
	log := a.newLogger(c.LogConfig, c.Node.Hide)
	c.logDropped = a.queue.Dropped
	tail := c.loggerTo(hidingWriter{c.self.log, c.Node.Hide})
	return zap.New(zapcore.NewTee(log.Core(), logtail.WithoutBotsText(tail.Core())))
}

// classify marks configuration errors, which a restart can't cure, as usage errors.
func classify(err error) error {
	for _, cause := range configErrors {
		if errors.Is(err, cause) {
			return &terminal.UsageError{Err: err}
		}
	}
	return err
}
