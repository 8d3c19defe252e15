// Command chatbot is an AI chat bot for any OpenAI-compatible endpoint. /chat opens a thread, in which the bot answers
// each message. A question is paid for once, also during a deploy. Set APP_URL, APP_API_KEY and APP_MODEL.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
)

type chat struct {
	URL    string `yaml:"url"`
	APIKey string `yaml:"api_key"`
	Model  string `yaml:"model"`
	Quota  int    `yaml:"quota"` // questions a day for each user
	client http.Client
}

type turn struct {
	Role    string `json:"role"`
	Content string `json:"content"`
}

func main() { newBot(&chat{URL: "http://127.0.0.1:11434/v1", Model: "llama3.2", Quota: 20}).Main() }

func newBot(ai *chat) *botnode.Bot {
	bot := botnode.New()
	bot.Settings(ai)
	botnode.Slash(bot, "chat", "Begin a conversation", begin, botnode.GuildOnly())
	botnode.On(bot, "answer", ai.answer, botnode.InOrder(botnode.ByChannel), botnode.Timeout(5*time.Minute))
	return bot
}

func begin(i *botnode.Interaction, _ struct{}) error {
	api, err := i.REST()
	if err != nil {
		return err
	}
	thread, err := api.CreateThread(i.Origin().Channel, discord.GuildPublicThreadCreate{Name: "chat"})
	if err != nil {
		return err
	}
	if err := botnode.Put(i.KV(), "chat/"+thread.ID().String(), []turn{}); err != nil {
		return err
	}
	return i.Announcef("Ask me in %s.", thread.Mention())
}

func (ai *chat) answer(c *botnode.Context, e gateway.EventMessageCreate) error {
	history, err := botnode.Get[[]turn](c.KV(), "chat/"+e.ChannelID.String())
	if err != nil || history == nil || e.Author.Bot || e.Content == "" { // nil outside of the bot's threads
		return err
	}
	if wait, err := botnode.UseCooldown(c, "questions", ai.Quota, 24*time.Hour, botnode.PerUser); err != nil {
		return err
	} else if wait > 0 {
		return botnode.UserError("Your quota is used up. Ask again <t:%d:R>.", c.Now().Add(wait).Unix())
	}
	history = append(history[max(0, len(history)-10):], turn{"user", e.Content})
	text, err := botnode.Stream(c, "completion", func(ctx context.Context, key string, w io.Writer) error {
		return ai.complete(ctx, key, history, w)
	})
	if err != nil {
		return err
	}
	history = append(history, turn{"assistant", fmt.Sprintf("%.4000s", text)}) // a key holds 256 KiB
	return botnode.Put(c.KV(), "chat/"+e.ChannelID.String(), history)
}

// complete writes the model's answer to w as it arrives.
func (ai *chat) complete(ctx context.Context, key string, history []turn, w io.Writer) error {
	body, _ := json.Marshal(map[string]any{"model": ai.Model, "messages": history, "stream": true}) // only texts
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, ai.URL+"/chat/completions", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+ai.APIKey)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", key)
	res, err := ai.client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode == http.StatusConflict { // it still works on the call of a node that has died
		return botnode.RetryAfter(fmt.Errorf("the model's endpoint answers %s", res.Status), time.Second)
	}
	for lines := bufio.NewScanner(res.Body); lines.Scan(); {
		data := strings.TrimSpace(strings.TrimPrefix(lines.Text(), "data:"))
		if data == "[DONE]" {
			return nil
		}
		var chunk struct{ Choices []struct{ Delta turn } }
		if json.Unmarshal([]byte(data), &chunk) == nil && len(chunk.Choices) > 0 {
			if _, err := io.WriteString(w, chunk.Choices[0].Delta.Content); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("the model's endpoint gave no complete answer (status %s)", res.Status)
}
