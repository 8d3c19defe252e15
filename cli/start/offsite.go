package start

import (
	"context"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/storage/offsite"
	"github.com/botnode/botnode/node/backup"
)

// offsiteTarget reads --backup-s3; nil without it.
func offsiteTarget(fs *pflag.FlagSet, backups backup.Schedule) (*offsite.Target, error) {
	where := input.Text(fs, "backup-s3")
	if where == "" {
		return nil, nil
	}
	t, err := offsite.ParseTarget(where)
	if err != nil {
		return nil, terminal.Usagef("--backup-s3: %w", err)
	}
	if backups.Dir == "" {
		return nil, terminal.Usagef(
			"--backup-s3 needs --backup-dir: backups are saved in that directory first, then uploaded")
	}
	return &t, nil
}

// findCredentials checks that --backup-s3 has a source of credentials. If the source is an external program or service,
// it isn't asked yet: it may fail for a while, and such a failure must not keep the bot from starting.
func (c *Config) findCredentials() (err error) {
	if c.offsite == nil {
		return nil
	}
	if c.credentials, err = offsite.FindSource(); err != nil {
		return terminal.Usagef("--backup-s3: %w", err)
	}
	if c.credentials.External {
		return nil
	}
	keys, err := c.credentials.Read(context.Background())
	if err != nil {
		return terminal.Usagef("--backup-s3: %w", err)
	}
	c.self.secrets = append(c.self.secrets, keys.SecretAccessKey, keys.SessionToken)
	return nil
}
