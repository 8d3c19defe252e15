package controller

import (
	"context"
	"io"
	"net/http"
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/worker/protocol"
)

// The rules route events by what a copy has sent: messages with components, and requests to join a voice channel.

// mayWriteMenu reports whether a request may send or edit a message with components.
func mayWriteMenu(req *http.Request) bool {
	if req.Method != http.MethodPost && req.Method != http.MethodPatch || strings.HasSuffix(req.URL.Path, "/callback") {
		return false
	}
	if req.GetBody == nil {
		return req.Body != http.NoBody // a large upload
	}
	body, _ := req.GetBody() // it is in memory
	raw, _ := io.ReadAll(body)
	return rest.Interactive(raw)
}

// sendNotingMenus sends a copy's request, and tells the rules if it has written a message with components.
func (x *request) sendNotingMenus(req *http.Request) (*http.Response, error) {
	if !mayWriteMenu(req) {
		return x.send(req)
	}
	res, body, err := sendAndRead(x.send, req)
	if rest.Interactive(body) { // a forum's thread has the id of its first message
		id := discord.Snowflake(jsonscan.ID(jsonscan.Get(body, "id")))
		x.copy.host.locked(func() {
			x.copy.worker.WroteMessage(id)
			if x.Event != "" { // a periodic job that redraws a panel is no use of it
				x.copy.worker.NoteUse()
			}
		})
	}
	return res, err
}

// UpdateVoice takes the payload of an op 4, and reports whether it goes to Discord now.
func (s *Stream) UpdateVoice(guild discord.Snowflake, d []byte) (send bool) {
	s.copy.host.input(func() {
		_, standby := s.copy.rules.Serves()
		send = !standby && s.copy.rules.UpdateVoice(guild, d)
	})
	return send
}

func (h *Host) updateVoice(a protocol.UpdateVoice) {
	h.call(a.Call, applyTimeout, func(ctx context.Context) (fsm.Result, error) {
		var shard int
		h.o.Backend.View(func(s *fsm.State) {
			if b := s.Bot(a.Bot); b != nil {
				shard = discord.ShardOf(a.Guild, int(b.Layout))
			}
		})
		return fsm.Result{}, h.o.Backend.Speak(ctx, a.Bot, shard, discord.OpVoiceStateUpdate, a.D)
	})
}
