package trust

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"strings"

	"github.com/botnode/botnode/discord"
)

const clientKeyMiddle = ".client."

// LooksLikeClientKey reports whether a text has the form of a client key, valid or not.
func LooksLikeClientKey(text string) bool { return strings.Contains(text, clientKeyMiddle) }

// NewClientKey returns a new key for clients of the proxy, and the hash that the cluster keeps of it. The key looks
// like a token of the bot with this user id: three base64url parts joined by dots. Libraries read the id from the first
// part.
func NewClientKey(bot discord.Snowflake) (key string, hash [32]byte) {
	var secret [32]byte
	_, _ = rand.Read(secret[:]) // never fails
	b64 := base64.RawURLEncoding.EncodeToString
	key = b64([]byte(bot.String())) + clientKeyMiddle + b64(secret[:])
	return key, sha256.Sum256([]byte(key))
}
