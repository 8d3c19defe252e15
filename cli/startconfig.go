package cli

import (
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/author/settings"
	"github.com/botnode/botnode/internal/diagnostics/logtail"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/storage/offsite"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/files"
	"github.com/botnode/botnode/worker/link"
)

// startConfig is what start runs: flags, environment and file put together.
type startConfig struct {
	logConfig
	node        node.Options
	httpAddr    string
	httpCert    [2]string // files of the certificate and of its key, "" for none
	metricsAddr string
	proxy       proxyConfig
	settings    link.Settings   // of a worker
	worker      *worker.Options // nil without a command
	files       files.Paths
	ownPaths    []string // the node's own files and folders, which must not be replicated
	adminToken  string
	rejoin      bool
	notes       []string // notes on the configuration, logged at startup
	unknown     []unknownVariable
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

// config builds the startConfig from the flags, the environment and the file. It returns only usage errors.
func (a *starter) config(fs *pflag.FlagSet) (*startConfig, error) {
	seeded, err := a.resolve(fs)
	if err != nil {
		return nil, err
	}
	f := new(file)
	if path := text(fs, "config"); path != "" {
		if f, err = readFile(path); err != nil {
			return nil, err
		}
	}
	c, err := a.merge(fs, f, seeded)
	if err != nil {
		return nil, err
	}
	if c.adminToken, err = a.env.adminToken(); err != nil {
		return nil, err
	}
	if c.node.OutsideKeys, err = readOutsideKeys(text(fs, "data-key-file")); err != nil {
		return nil, err
	}
	if err := checkKeyIsOutside(text(fs, "data-key-file"), c.node.DataDir); err != nil {
		return nil, err
	}
	if err := c.joinToken(text(fs, "join-token-file")); err != nil {
		return nil, err
	}
	if err := a.loadTokens(c, fs, f); err != nil {
		return nil, err
	}
	c.keyFiles = a.keyFiles(fs, f, c.node.DataDir)
	c.noteEnvironment(fs, a.o.Environ())
	own, err := appValues(f, c.node.Bots)
	if err != nil {
		return nil, err
	}
	webhook, err := c.alerts(fs)
	if err != nil {
		return nil, err
	}
	own.Secrets = append(own.Secrets, webhook)
	c.node.Hide = redact.New(own.Secrets)
	c.node.Secrets = []string{c.adminToken, c.node.JoinToken}
	c.self = newInspector(c, fs)
	c.self.secrets = slices.Concat(c.self.secrets, own.Secrets, own.Others)
	if err := c.findCredentials(); err != nil {
		return nil, err
	}
	return c, nil
}

// noteEnvironment records unknown variables and suspicious paths, so that the log can point them out.
func (c *startConfig) noteEnvironment(fs *pflag.FlagSet, environ []string) {
	var bots []string
	for _, b := range c.node.Bots {
		bots = append(bots, b.Name)
	}
	c.unknown = unknownVariables(environ, bots)
	for _, d := range flags(scopeStart) {
		if path := text(fs, d.name); d.value == "DIR" && strings.HasPrefix(path, "~/") {
			c.notes = append(c.notes,
				"--"+d.name+" "+path+" uses an existing directory that is literally named ~, "+
					"not your home directory. To use your home directory, stop the node and move the data there")
		}
	}
}

// appValues returns the values of the programs' own settings, which handlers may quote in their errors.
func appValues(f *file, bots []*node.Bot) (v settings.Values, err error) {
	v.AddEnviron(os.Environ()) // where Bot.Settings reads them
	for _, b := range bots {
		app, err := f.settings(b.Name)
		if err != nil {
			return v, err
		}
		v.AddFile(app)
	}
	return v, nil
}

// resolve fills flags from the environment. It returns which seed flags were set on the command line or in the
// environment, because those override the file.
func (a *starter) resolve(fs *pflag.FlagSet) (map[string]bool, error) {
	if err := a.env.fill(fs, scopeStart, scopeSeed); err != nil {
		return nil, err
	}
	seeded := make(map[string]bool)
	for _, d := range flags(scopeSeed) {
		seeded[d.name] = fs.Changed(d.name)
	}
	return seeded, nil
}

// merge merges the flags and a file, and runs every check that doesn't need the node's machine, so
// that `config check` rejects what start rejects.
func (a *starter) merge(fs *pflag.FlagSet, f *file, seeded map[string]bool) (*startConfig, error) {
	if err := f.fill(fs); err != nil {
		return nil, err
	}
	c := &startConfig{httpAddr: text(fs, "http-addr"), metricsAddr: text(fs, "metrics-addr")}
	c.httpCert = [2]string{text(fs, "http-tls-cert"), text(fs, "http-tls-key")}
	if (c.httpCert[0] == "") != (c.httpCert[1] == "") {
		return nil, usagef("--http-tls-cert and --http-tls-key must be set together")
	}
	c.rejoin = boolFlag(fs, "rejoin")
	var err error
	if c.logConfig, err = logOptions(fs); err != nil {
		return nil, err
	}
	if c.proxy, err = proxyOptions(fs); err != nil {
		return nil, err
	}
	if c.settings, err = workerSettings(fs); err != nil {
		return nil, err
	}
	if err := checkFiles(fs); err != nil {
		return nil, err
	}
	if c.node, err = a.nodeOptions(fs); err != nil {
		return nil, err
	}
	if c.offsite, err = offsiteTarget(fs, c.node.Backup); err != nil {
		return nil, err
	}
	return c, a.addBots(c, fs, f, seeded)
}

// logNotes logs the notes on the configuration.
func (c *startConfig) logNotes(log *zap.Logger) {
	for _, note := range c.notes {
		log.Info(note)
	}
	warnOfBackups(&c.node, log)
	c.warnOfRelease(log)
	c.warnOfProject(log)
	warnOfReadable(log, c.keyFiles...)
	for _, u := range c.unknown {
		log.Warn(u.String(), zap.String("code", "unknown_variable"))
	}
}

// logger makes the node's log. Its tail is kept in memory.
func (a *starter) logger(c *startConfig) *zap.Logger {
	c.self.log = logtail.New(maxLogTail)
	log := a.newLogger(c.logConfig, c.self.log, c.node.Hide)
	c.logDropped = a.queue.Dropped
	return log
}

// classify marks configuration errors, which a restart can't cure, as usage errors.
func classify(err error) error {
	for _, cause := range configErrors {
		if errors.Is(err, cause) {
			return &usageError{err}
		}
	}
	return err
}
