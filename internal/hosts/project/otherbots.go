package project

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"

	"github.com/botnode/botnode/internal/storage/durable"
)

// A folder often has the token of a bot for tests. The private folder has an empty file for each pair of folder and
// bot about which the user has been asked, and has said yes.

const otherBotsDir = "other-bots"

func otherBotFile(folder, botID string) string {
	sum := sha256.Sum256([]byte(botID + "\n" + folder))
	return hex.EncodeToString(sum[:16])
}

// AllowsOtherBot reports whether a folder may be deployed although it has the token of another bot.
func (s *Secrets) AllowsOtherBot(folder, botID string) bool {
	_, err := os.Stat(filepath.Join(s.Dir, otherBotsDir, otherBotFile(folder, botID)))
	return err == nil
}

// AllowOtherBot makes AllowsOtherBot true from now on.
func (s *Secrets) AllowOtherBot(folder, botID string) error {
	dir := filepath.Join(s.Dir, otherBotsDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return durable.WriteFile(dir, otherBotFile(folder, botID), nil)
}
