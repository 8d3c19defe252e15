//go:build workers && linux

package workers

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/botnode/botnode/discord/sim"
)

// voiceServer is a mock of a server that plays songs. A client sends lines: the token of its VOICE_SERVER_UPDATE, and
// then songs. It gets a line when a song is over.
type voiceServer struct {
	addr string

	mu    sync.Mutex          // guards the maps, whose keys are tokens
	conns map[string]net.Conn // the newest
	heard map[string][]string
}

func (s *site) newVoiceServer() *voiceServer {
	ln := s.Listen()
	v := &voiceServer{addr: ln.Addr().String(), conns: map[string]net.Conn{}, heard: map[string][]string{}}
	s.serve(ln, v.serve)
	return v
}

func (v *voiceServer) serve(conn net.Conn) {
	lines := bufio.NewScanner(conn)
	lines.Scan()
	token := lines.Text()
	note := func(what string) {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.conns[token], v.heard[token] = conn, append(v.heard[token], what)
	}
	note("connected")
	for lines.Scan() {
		note(lines.Text())
	}
	note("closed")
}

func voiceToken(guild sim.ID) string { return "voice-" + guild.String() }

func (v *voiceServer) endSong(guild sim.ID) error {
	v.mu.Lock()
	conn := v.conns[voiceToken(guild)]
	v.mu.Unlock()
	if conn == nil {
		return fmt.Errorf("guild %d has no voice connection", guild)
	}
	_, err := fmt.Fprintln(conn, "end")
	return err
}

func (v *voiceServer) played(guild sim.ID) []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.heard[voiceToken(guild)])
}
