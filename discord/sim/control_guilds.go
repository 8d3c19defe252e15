package sim

import (
	"net/http"
	"time"
)

// controlled makes a route of the control API from a function of its JSON body.
func controlled[T any](f func(*Server, T) error) func(*Server, http.ResponseWriter, *http.Request) (any, error) {
	return func(s *Server, _ http.ResponseWriter, r *http.Request) (any, error) {
		var q T
		if err := readJSON(r, &q); err != nil {
			return nil, err
		}
		return obj{}, f(s, q)
	}
}

// permissionsRequest is POST /_sim/permissions. Without Who it is about the bot.
type permissionsRequest struct {
	Who   ID          `json:"who"`
	Where ID          `json:"where"`
	Allow Permissions `json:"allow"`
	Deny  Permissions `json:"deny"`
}

func controlPermissions(s *Server, q permissionsRequest) error {
	if q.Who == 0 {
		q.Who = BotID
	}
	if q.Deny != 0 {
		if err := s.Deny(q.Who, q.Where, q.Deny); err != nil || q.Allow == 0 {
			return err
		}
	}
	return s.Allow(q.Who, q.Where, q.Allow)
}

// channelRequest is POST /_sim/channel. It deletes the channel, or sets its slow mode, or else the state of a thread.
type channelRequest struct {
	ID       ID   `json:"id"`
	Delete   bool `json:"delete"`
	SlowMode *int `json:"slow_mode_seconds"`
	Archived bool `json:"archived"`
	Locked   bool `json:"locked"`
}

func controlChannel(s *Server, q channelRequest) error {
	switch {
	case q.Delete:
		return s.DeleteChannel(q.ID)
	case q.SlowMode != nil:
		return s.SetSlowMode(q.ID, time.Duration(*q.SlowMode)*time.Second)
	}
	return s.SetThread(q.ID, q.Archived, q.Locked)
}

// dmsRequest is POST /_sim/dms.
type dmsRequest struct {
	User   ID   `json:"user"`
	Closed bool `json:"closed"`
}

func controlDMs(s *Server, q dmsRequest) error {
	switch {
	case q.User == 0:
		return ErrUnknown
	case q.Closed:
		s.CloseDMs(q.User)
	default:
		s.OpenDMs(q.User)
	}
	return nil
}

func controlReact(s *Server, q Reaction) error {
	_, err := s.React(q)
	return err
}

func controlEdit(s *Server, q Edit) error {
	_, err := s.Edit(q)
	return err
}
