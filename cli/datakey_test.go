package cli

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/cli/terminal"
)

func TestDataKeyFile(t *testing.T) {
	key := write(t, strings.Repeat("k", 32)+"\r\n")
	for _, given := range []struct{ flag, variable, config string }{
		{flag: key}, {variable: key}, {config: write(t, "data_key_file: "+key+"\n")},
	} {
		vars := map[string]string{
			"BOTNODE_TOKEN": "t", "BOTNODE_DATA_KEY_FILE": given.variable, "BOTNODE_CONFIG": given.config,
		}
		var args []string
		if given.flag != "" {
			args = []string{"--data-key-file", given.flag}
		}
		if c, err := configOf(t, Options{}, vars, args...); err != nil || len(c.Node.OutsideKeys) != 1 {
			t.Errorf("%+v: %v", given, err)
		}
	}
	secret := strings.Repeat("hunter2", 6)
	vars := map[string]string{"BOTNODE_TOKEN": "t", "BOTNODE_DATA_DIR": filepath.Dir(key)}
	for bad, want := range map[string]string{
		write(t, "short"): "at least 32", secret: "you passed the key itself", key: "inside the data directory",
	} {
		_, err := configOf(t, Options{}, vars, "--data-key-file", bad)
		_, usage := errors.AsType[*terminal.UsageError](err)
		if !usage || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

func TestBackupsBesideTheData(t *testing.T) {
	dir, key := t.TempDir(), write(t, strings.Repeat("k", 32))
	inside := filepath.Join(dir, "backups")
	for _, c := range []struct {
		args []string
		want int
	}{
		{nil, 0},
		{[]string{"--backup-dir", dir + "-backups"}, 0},
		{[]string{"--backup-dir", inside}, 1},
		{[]string{"--backup-dir", inside, "--cluster-tls"}, 0},
		{[]string{"--backup-dir", inside, "--cluster-tls", "--data-key-file", key}, 1},
	} {
		vars := map[string]string{"BOTNODE_TOKEN": "t", "BOTNODE_DATA_DIR": dir}
		config, err := configOf(t, Options{}, vars, c.args...)
		must(t, err)
		core, logs := observer.New(zap.WarnLevel)
		config.LogNotes(zap.New(core))
		if got := logs.FilterField(zap.String("code", "backups_beside_data")).Len(); got != c.want {
			t.Errorf("%v: %d warnings", c.args, got)
		}
	}
}
