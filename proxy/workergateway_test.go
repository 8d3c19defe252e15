package proxy

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/link"
)

func TestKnownGuildIsFirstMadeUnavailable(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		g := guildID(0)
		b.emit(discord.EventGuildCreate, g, fmt.Appendf(nil, `{"id":"%d","unavailable":false}`, g))
		if d := string(c.gets("mute GUILD_DELETE").D); !strings.Contains(d, `"unavailable":true`) {
			t.Errorf("the bot seems to have left the guild: %s", d)
		}
		c.gets("run GUILD_CREATE")
		joined := guildID(1)
		b.emit(discord.EventGuildCreate, joined, fmt.Appendf(nil, `{"id":"%d"}`, joined))
		c.gets("run GUILD_CREATE")
	})
}

func TestWorkersHeartbeatIsAnsweredAfterAMoment(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, _ *bed, c *fakeCopy) {
		sent := time.Now()
		c.send(discord.OpHeartbeat, "null")
		answer := <-c.events
		took := time.Since(sent)
		if answer.Op != discord.OpHeartbeatACK || took < 10*time.Millisecond || took > 100*time.Millisecond {
			t.Errorf("%+v after %v", answer, took)
		}
	})
}

func (c *client) joinVoice(channel int) {
	c.send(discord.OpVoiceStateUpdate, fmt.Sprintf(`{"guild_id":"%d","channel_id":"%d"}`, guildID(0), channel))
	synctest.Wait()
}

func TestExecJoinsNoVoiceChannel(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		key, revoke := b.nodes[0].server.NewExecKey(t.Context(), bedBot)
		defer revoke()
		b.key = key
		exec := b.nodes[0].dial("v=10")
		exec.begun(discord.IntentsAll, "")
		exec.joinVoice(7)
		c.joinVoice(8)
		if first := b.spokenNext(0); !strings.Contains(first.d, `"channel_id":"8"`) {
			t.Errorf("Discord first gets %s", first.d)
		}
	})
}

func TestStandbyJoinsNoVoiceChannel(t *testing.T) {
	onWorker(t, 2, link.Settings{Standby: true}, func(t *testing.T, b *bed, active *fakeCopy) {
		standby := b.nodes[1].supervise(bedSecret, link.Settings{Standby: true}).launch()
		synctest.Wait()
		standby.joinVoice(7)
		active.kill()
		standby.gets("active")
		synctest.Wait() // for a join that was only put off
		standby.joinVoice(8)
		if first := b.spokenNext(0); !strings.Contains(first.d, `"channel_id":"8"`) {
			t.Errorf("Discord first gets %s", first.d)
		}
	})
}

// pipeWriter lets an upgrade take over one end of a pipe.
type pipeWriter struct {
	http.ResponseWriter
	conn net.Conn
}

func (w pipeWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return w.conn, bufio.NewReadWriter(bufio.NewReader(w.conn), bufio.NewWriter(w.conn)), nil
}

// This needs no bed, whose beats would take long for 25 h.
func TestWorkersConnectionOutlastsADayOfSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go func() { _, _ = http.ReadResponse(bufio.NewReader(far), nil) }() //nolint:bodyclose // a 101 has no body
		req := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		req.Header = http.Header{
			"Connection": {"Upgrade"}, "Upgrade": {"websocket"},
			"Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {strings.Repeat("A", 22) + "=="},
		}
		w := &corkWriter{ResponseWriter: pipeWriter{httptest.NewRecorder(), near}}
		ws, err := new(websocket.Upgrader).Upgrade(w, req, nil)
		if err != nil {
			t.Fatal(err)
		}
		c := &conn{ws: ws, cork: w.conn}
		c.supervised.Store(true)
		(&copySession{session: &session{client: clients.Client{Copy: 1}}}).start(c)

		began := time.Now()
		if _, _, err := ws.ReadMessage(); err == nil || time.Since(began) != 25*time.Hour {
			t.Errorf("without a heartbeat: %v after %v", err, time.Since(began))
		}
		began = time.Now()
		if err := ws.WriteMessage(websocket.TextMessage, nil); err == nil || time.Since(began) != 25*time.Hour {
			t.Errorf("without a read: %v after %v", err, time.Since(began))
		}
	})
}
