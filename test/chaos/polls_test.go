//go:build unix

package chaos

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestJudgeFindsAnUpdateThatIsSentAgain(t *testing.T) {
	findPlanted(t, map[string]planted{
		"the first update after the last": {repeatFirstUpdate, []string{
			`ends at "poll 0 has 1 votes", and its last committed update is "poll 0 has 3 votes"`,
		}, nil},
	})
}

func repeatFirstUpdate(r *run) {
	discord := r.cluster.Sim
	wait.Until(r.cluster.T, "the first poll is long over", func() bool {
		_, message := discord.Component(testbot.PollKey(2))
		return message != 0
	})
	channel, message := discord.Component(testbot.PollKey(0))
	path := fmt.Sprintf("/api/v10/channels/%v/messages/%v", channel, message)
	body := fmt.Sprintf(`{"content":%q}`, testbot.PollText(0, 1))
	edit := httptest.NewRequestWithContext(r.cluster.T.Context(), http.MethodPatch, path, strings.NewReader(body))
	edit.Header.Set("Authorization", "Bot "+discord.Token())
	edit.Header.Set("Content-Type", "application/json")
	edit.Header.Set("User-Agent", "DiscordBot (test, 1)")
	discord.ServeHTTP(httptest.NewRecorder(), edit)
}
