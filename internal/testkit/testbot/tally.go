package testbot

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode"
)

// fails is how often the stubborn handler fails at a message.
const fails = 2

// Died is the exit code of a process that was asked to end.
const Died = 7

// tally is the value that all guilds' handlers change.
type tally struct {
	Count   int            `json:"count"`
	ByGuild map[string]int `json:"by_guild"`
}

// message is what a handler was told to count.
type message struct {
	n     int
	words []string
}

func (m message) has(word string) bool { return slices.Contains(m.words, word) }

// after returns the rest of the word with a prefix.
func (m message) after(prefix string) (string, bool) {
	for _, w := range m.words {
		if rest, ok := strings.CutPrefix(w, prefix); ok {
			return rest, true
		}
	}
	return "", false
}

// Tally counts the same messages in every way that the replicated store has, fails on command, and ends its process
// between an effect and its acknowledgement. A message is "!tally N WORDS": each word asks for something beside the
// counting. With TALLYBOT_CLOCK it also has what a wrong clock would damage, and with TALLYBOT_PAYMENTS steps, slow
// handlers, announcements and a contested key. TALLYBOT_COMMANDS gives it slash commands.
var Tally = Bot{"tally", func(p *Process) *botnode.Bot {
	b := botnode.New()
	// Nothing here is meant to become a dead letter. So a handler gets many retries, for when it loses a race for its
	// keys, or finds no leader for a direct write to the store.
	patience := botnode.Retries(100, 5*time.Millisecond)
	on := func(name, word string, f func(*botnode.Context, message) error) {
		botnode.OnRaw(b, name, "MESSAGE_CREATE", func(c *botnode.Context) error {
			m, err := parse(c.Raw())
			if err != nil {
				return err
			}
			if word != "" && !m.has(word) {
				return nil
			}
			return f(c, m)
		}, botnode.Filter(told), patience)
	}
	on("count", "", count)
	on("calm", "pair", calm)
	on("stubborn", "pair", stubborn)
	on("mortal", "die", func(c *botnode.Context, m message) error { return mortal(p, b, c, m) })
	botnode.OnRaw(b, "chatter", "MESSAGE_CREATE", chatter, botnode.Filter(ordinary), patience)
	if p.Getenv(ClockFile) != "" {
		keepTime(b, patience)
	}
	if url := p.Getenv(PaymentsURL); url != "" {
		on("order", "order", newPayments(p, url).order)
		for _, name := range TicketHandlers {
			on(name, "ticket", func(c *botnode.Context, m message) error { return drawTicket(c, m, name) })
		}
	}
	if node := p.Getenv(HasCommands); node != "" {
		addCommands(b, node, patience)
	}
	return b
}}

func told(raw []byte) bool { return bytes.Contains(raw, []byte(`"content":"!tally `)) }

func parse(raw []byte) (m message, err error) {
	var ev struct {
		Content string `json:"content"`
	}
	if err := json.Unmarshal(raw, &ev); err != nil {
		return m, err
	}
	m.words = strings.Fields(ev.Content)
	if len(m.words) < 2 {
		return m, fmt.Errorf("%q is nothing to count", ev.Content)
	}
	m.n, err = strconv.Atoi(m.words[1])
	m.words = m.words[2:]
	return m, err
}

// prefix is how the text of a message of the simulator's load begins.
var prefix = []byte(`"content":"message `)

func ordinary(raw []byte) bool { return bytes.Contains(raw, prefix) }

// chatter counts the messages of the simulator's load, and adds up the numbers in them. It doesn't answer them, since
// they are too many.
func chatter(c *botnode.Context) error {
	_, text, _ := bytes.Cut(c.Raw(), prefix)
	digits := 0
	for digits < len(text) && '0' <= text[digits] && text[digits] <= '9' {
		digits++
	}
	n, err := strconv.ParseInt(string(text[:digits]), 10, 64)
	if err != nil {
		return err
	}
	kv := c.KV()
	key := "chatter/" + c.Origin().Guild.String()
	if err := kv.Add(key, 1); err != nil {
		return err
	}
	return kv.Add(key+"/sum", n)
}

// count adds to two counters, and to more by what the message says.
func count(c *botnode.Context, m message) error {
	kv := c.KV()
	guild := c.Origin().Guild.String()
	for _, key := range []string{"total", "guild/" + guild} {
		if err := kv.Add(key, 1); err != nil {
			return err
		}
	}
	if m.has("mark") { // tells which messages a restore has kept
		if err := kv.Put("mark/"+strconv.Itoa(m.n), []byte("1")); err != nil {
			return err
		}
	}
	if m.has("update") {
		_, err := botnode.Update(kv, "tally", func(t *tally) error {
			if t.ByGuild == nil {
				t.ByGuild = map[string]int{}
			}
			t.Count++
			t.ByGuild[guild]++
			return nil
		})
		if err != nil {
			return err
		}
	}
	if key, ok := m.after("sum="); ok {
		if _, err := kv.Increment("sum/"+key, int64(m.n)); err != nil {
			return err
		}
	}
	if race, ok := m.after("first="); ok {
		won, err := kv.PutIfAbsent("first/"+race, []byte(strconv.Itoa(m.n)))
		if err != nil {
			return err
		}
		key := "late"
		if won {
			key = "won"
		}
		if err := kv.Add(key, 1); err != nil {
			return err
		}
	}
	return answer(c, "count", m)
}

// calm handles the same messages as stubborn, and succeeds at once.
func calm(c *botnode.Context, m message) error {
	if err := c.KV().Add("calm", 1); err != nil {
		return err
	}
	return answer(c, "calm", m)
}

// stubborn fails at its first attempts, after it has written to the store. The writes of a failed attempt must leave no
// trace.
func stubborn(c *botnode.Context, m message) error {
	if err := c.KV().Add("stubborn", 1); err != nil {
		return err
	}
	if err := c.KV().Add("stubborn/attempts", int64(c.Attempt())); err != nil {
		return err
	}
	if c.Attempt() <= fails {
		return errAsked
	}
	return answer(c, "stubborn", m)
}

// mortal sends its answer and then ends its process, so that the event is never acknowledged and runs again. It does so
// only once for each message: it notes the death by a direct write to the store, which doesn't wait for the
// acknowledgement.
func mortal(p *Process, b *botnode.Bot, c *botnode.Context, m message) error {
	if err := c.KV().Add("mortal", 1); err != nil {
		return err
	}
	if err := answer(c, "mortal", m); err != nil {
		return err
	}
	first, err := b.Store(c).PutIfAbsent("died/"+strconv.Itoa(m.n), []byte("1"))
	if err != nil {
		return err
	}
	if first {
		p.Exit(Died)
	}
	return nil
}

func answer(c *botnode.Context, handler string, m message) error {
	return c.Reply(handler + " " + strconv.Itoa(m.n))
}
