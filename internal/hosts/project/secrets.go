package project

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/internal/hosts/instance"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/hosts/tunnel"
	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/storage/durable"
)

// secretsName is the name of the file in which Secrets are saved.
const secretsName = "secrets.json"

// Secrets is what a project's private folder holds. Each field is empty until `botnode setup` has made it.
type Secrets struct {
	Dir string `json:"-"` // the private folder
	// Hosts are the only hosts to which the tokens may be sent, as tunnel.Node writes them. A host is added only if the
	// user has named it on the command line, and never because a project file lists it. A version that knows no
	// instances doesn't recognize a host with one, and so sends no token to the first bot's node there.
	Hosts       []string `json:"hosts"`
	Cluster     string   `json:"cluster,omitempty"` // the cluster's id
	AdminToken  string   `json:"admin_token,omitempty"`
	DeployToken string   `json:"deploy_token,omitempty"`
	// BotToken and NodeSettings are what `botnode setup` needs for a restore, when no host has them any more.
	BotToken     string            `json:"bot_token,omitempty"`
	NodeSettings map[string]string `json:"node_settings,omitempty"`
	// From is the folder of `botnode setup --from`, which has the bot's data until the bot has run in the cluster.
	From string `json:"from,omitempty"`
	// FromPending says that the data of From hasn't reached the cluster yet.
	FromPending bool `json:"from_pending,omitempty"`
	// InstalledInAdvance identifies the release that `botnode setup` has deployed while the old bot was running.
	InstalledInAdvance string `json:"installed_in_advance,omitempty"`
	// NotBots are the values of `botnode setup --not-bot`.
	NotBots []string `json:"not_bots,omitempty"`
	// BotName is the bot's name at Discord, as of the last `botnode setup`.
	BotName string `json:"bot_name,omitempty"`
	// Folder is where the bot was first set up. A copy of that folder finds the same project.
	Folder string `json:"folder,omitempty"`
	// Export is the folder in which `botnode setup --uninstall` has saved the bot, once all its nodes are off.
	Export string `json:"export,omitempty"`
}

// Secrets reads the project's private folder. If there is none yet, the result has only its Dir. env reads the
// environment.
func (f *File) Secrets(env func(string) (string, bool)) (*Secrets, error) {
	config, _ := env("XDG_CONFIG_HOME")
	if !filepath.IsAbs(config) {
		var err error
		if config, err = os.UserConfigDir(); err != nil {
			return nil, fmt.Errorf("can't find your configuration folder: %w", err)
		}
	}
	s := &Secrets{Dir: filepath.Join(config, "botnode", f.ID)}
	path := filepath.Join(s.Dir, secretsName)
	text, err := textfile.Read(path, maxSecrets)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return nil, err
	}
	if json.Unmarshal(text, s) != nil { // the error might quote a secret
		return nil, fmt.Errorf("%s is damaged: restore it from your copy", path)
	}
	return s, nil
}

// nodes returns Hosts, without any that were spoiled by hand.
func (s *Secrets) nodes() (nodes []tunnel.Node) {
	for _, text := range s.Hosts {
		node, _ := tunnel.ParseNodes([]string{text}, func(ssh.Host) (first instance.Instance) { return first })
		nodes = append(nodes, node...)
	}
	return nodes
}

// Machines returns Hosts without their instances.
func (s *Secrets) Machines() (hosts []ssh.Host) {
	for _, n := range s.nodes() {
		hosts = append(hosts, n.Host)
	}
	return hosts
}

// MadeFor reports whether the tokens may be sent to a host.
func (s *Secrets) MadeFor(h ssh.Host) bool { return slices.Contains(s.Machines(), h) }

// InstanceAt returns the bot's instance on one of its hosts.
func (s *Secrets) InstanceAt(h ssh.Host) instance.Instance {
	for _, n := range s.nodes() {
		if n.Host == h {
			return n.Instance
		}
	}
	return instance.Instance{}
}

// BackupKeyFile returns the path of the file with the keys of the backups, one key a line.
func (s *Secrets) BackupKeyFile() string { return filepath.Join(s.Dir, "backup.key") }

// BackupDir returns the path of the folder for the backups that are kept on this machine.
func (s *Secrets) BackupDir() string { return filepath.Join(s.Dir, "backups") }

// Save creates the private folder, which only the user can enter, and writes the secrets atomically.
func (s *Secrets) Save() error {
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return err
	}
	// A folder that was copied from another computer may have become readable for others.
	if err := os.Chmod(s.Dir, 0o700); err != nil { //nolint:gosec // a folder needs its x bit
		return err
	}
	text, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	return durable.WriteFile(s.Dir, secretsName, append(text, '\n'))
}
