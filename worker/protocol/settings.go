package protocol

import (
	"maps"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// This file lays the bot's replicated settings over a supervisor's flags. Everything else reads only the result.

// followSettings puts a change of the bot's configuration into force.
func (s *Supervisor) followSettings(state *fsm.State) {
	b := state.Bot(s.ref.Bot)
	if b == nil || maps.Equal(b.Config.WorkerSettings, s.overrides) {
		return
	}
	s.overrides = b.Config.WorkerSettings
	s.settings = s.flags.With(s.overrides)
	for _, c := range s.host.workers {
		if c.supervisor == s {
			c.settings.Follow(&s.settings)
		}
	}
	s.send(link.Message{Op: link.OpSettings, Settings: new(s.settings)})
}

// followOverlapSetting ends the overlap of a serving copy at once if the owner has turned it off, since it may be doing
// harm. An overlap that has begun goes on, which is why this runs after checkHandover.
func (c *WorkerCopy) followOverlapSetting() {
	hasBegun := c.handover.paused || c.status.isDraining()
	if c.status.hasServed && !c.supervisor.settings.Overlap && !hasBegun {
		c.settings.Overlap = false
	}
}

// followSettings gives the next copy the settings in force. An offer has told the state whether its copy may run beside
// another, so it is replaced if that has changed.
func (o *offerer) followSettings(consumer *fsm.Consumer) {
	before := o.settings
	o.settings = o.supervisor.settingsFor(consumer)
	isOutdated := before.Overlap != o.settings.Overlap || before.Standby != o.settings.Standby
	if isOutdated && o.offer.id != 0 {
		o.supervisor.host.Forget(o.offer.id) // the host's sweep removes it from the state
		o.offer = offer{}
	}
}

// SupervisorSettings are the settings in force at one supervisor, by the names of link.SettingKeys.
type SupervisorSettings struct {
	Bot, Name string
	Values    map[string]string
	// Running has the values that differ in a copy which was started before a change.
	Running map[string]string
}

// Settings describes the supervisors that are connected.
func (h *Host) Settings() (all []SupervisorSettings) {
	for _, s := range h.supervisors {
		one := SupervisorSettings{s.ref.Bot, s.settings.Name, s.settings.Texts(), make(map[string]string)}
		for _, c := range s.copies {
			o := s.offererOf(c.Ref)
			if o == nil || !c.isServing() || c.lingering.isLingering() {
				continue
			}
			next := o.settings.Texts()
			for key, value := range c.settings.Texts() {
				if value != next[key] {
					one.Running[key] = value
				}
			}
		}
		all = append(all, one)
	}
	return all
}
