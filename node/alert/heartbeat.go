package alert

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"syscall"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/replica"
)

const (
	heartbeatEvery = time.Minute
	// heartbeatLook is how soon a call that is due follows when the bot is up again.
	heartbeatLook = time.Second
	// heartbeatRetry is the pause after the first failure, so that one lost call raises no alarm.
	heartbeatRetry = 10 * time.Second
)

// unknownCheck is the body with which Healthchecks answers a wrong URL, with the status 200.
const unknownCheck = "OK (not found)"

// Heartbeat calls each bot's heartbeat_url while the bot is up and this node leads. All exported fields are required.
type Heartbeat struct {
	Node      string
	State     *replica.Replica
	Status    func(context.Context) (api.Status, error)
	Transport http.RoundTripper
	Log       *zap.Logger
	// Tell shows a bot's problem in the status, or clears it if it has no message.
	Tell func(bot string, p api.Problem)

	monitors map[string]*monitor // by bot
}

// monitor is what a Heartbeat remembers of one bot's URL.
type monitor struct {
	url   string
	dueAt time.Time
	// isFailing means that the last call has failed.
	isFailing bool
}

// Run makes the calls until ctx ends.
func (h *Heartbeat) Run(ctx context.Context) {
	h.monitors = make(map[string]*monitor)
	pause.Every(ctx, heartbeatLook, func(now time.Time) {
		h.followSettings()
		for bot, m := range h.monitors {
			isDue := m.dueAt.Sub(now) < heartbeatLook/2 // a late look mustn't make the period a second longer
			if isDue && h.isUp(ctx, bot) {
				h.beat(ctx, bot, m, now)
			}
		}
	})
}

// followSettings keeps h.monitors to the URLs that this node has to call.
func (h *Heartbeat) followSettings() {
	urls := make(map[string]string)
	if h.State.Freshness().Leader == h.Node {
		h.State.View(func(s *fsm.State) {
			for _, name := range s.BotNames() {
				urls[name] = s.Bot(name).Heartbeat.URL
			}
		})
	}
	for bot, m := range h.monitors {
		if m.url != urls[bot] {
			delete(h.monitors, bot)
			h.tell(bot, nil)
		}
	}
	for bot, url := range urls {
		if url != "" && h.monitors[bot] == nil {
			h.monitors[bot] = &monitor{url: url}
		}
	}
}

func (h *Heartbeat) isUp(ctx context.Context, bot string) bool {
	st, err := h.Status(ctx)
	i := slices.IndexFunc(st.Bots, func(b api.Bot) bool { return b.Name == bot })
	if err != nil || i < 0 {
		return false
	}
	hasOtherProgram := false
	h.State.View(func(s *fsm.State) {
		if b := s.Bot(bot); b != nil {
			hasOtherProgram = s.HasHandlers(bot) || len(b.ClientSessions()) > 0
		}
	})
	return status.IsUp(&st, &st.Bots[i], hasOtherProgram)
}

func (h *Heartbeat) beat(ctx context.Context, bot string, m *monitor, now time.Time) {
	err := h.call(ctx, m.url)
	if ctx.Err() != nil {
		return
	}
	m.dueAt = now.Add(heartbeatEvery)
	if err != nil && !m.isFailing {
		m.dueAt = now.Add(heartbeatRetry)
		h.Log.Warn("can't call heartbeat_url; will retry",
			zap.String("code", "heartbeat_failed"), zap.String("bot", bot), zap.Error(err))
	}
	m.isFailing = err != nil
	h.tell(bot, err)
}

func (h *Heartbeat) tell(bot string, failure error) {
	problem := api.Problem{
		Code: "heartbeat_failed",
		Hint: "check that all nodes reach the monitor, or give a new URL to `botnode config set heartbeat_url`",
	}
	if failure != nil {
		problem.Message = fmt.Sprintf("the heartbeat_url of bot %s couldn't be called: %v", bot, failure)
	}
	h.Tell(bot, problem)
}

// call follows no redirect: one to a login page would pass for a success. Its errors have no part of the URL.
func (h *Heartbeat) call(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, postTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return errors.New("the URL is invalid")
	}
	if user := req.URL.User; user != nil {
		password, _ := user.Password()
		req.SetBasicAuth(user.Username(), password)
	}
	req.Header.Set("User-Agent", "botnode (heartbeat)")
	res, err := h.Transport.RoundTrip(req)
	if err != nil {
		return errors.New(describeFailure(ctx, err))
	}
	body, _ := io.ReadAll(io.LimitReader(res.Body, int64(len(unknownCheck)))) // without it, the status decides
	_ = res.Body.Close()
	switch {
	case res.StatusCode/100 == 3:
		return fmt.Errorf("status %d: redirects aren't followed, so give the final URL", res.StatusCode)
	case res.StatusCode/100 != 2:
		return fmt.Errorf("status %d", res.StatusCode)
	case string(body) == unknownCheck:
		return errors.New("the monitor doesn't know the URL")
	}
	return nil
}

// describeFailure doesn't use the error's text, which names the host and may quote what the server has sent.
func describeFailure(ctx context.Context, err error) string {
	var lookup *net.DNSError
	var certificate *tls.CertificateVerificationError
	var header tls.RecordHeaderError
	switch {
	case errors.As(err, &lookup):
		return "its host's name can't be resolved"
	case ctx.Err() != nil:
		return "no answer within " + postTimeout.String()
	case errors.As(err, &certificate):
		return "its certificate isn't trusted, has expired, or is for another name"
	case errors.As(err, &header):
		return "the server doesn't speak https; try http"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "the connection was refused"
	}
	return "the connection failed"
}
