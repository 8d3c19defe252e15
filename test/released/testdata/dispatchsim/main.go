// Command dispatchsim is discordsim for write-caches, which builds it in the checkout of a release. It also sends any
// event that is posted to http://127.0.0.1:17302/GUILD/KIND.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"

	"github.com/botnode/botnode/discord/sim"
)

func main() {
	ln, err := net.Listen("tcp", "127.0.0.1:17302")
	if err != nil {
		log.Fatal(err)
	}
	discord := sim.New(sim.Options{Guilds: 8, Members: 5, Token: "simulated"})
	if err := discord.Start(); err != nil {
		log.Fatal(err)
	}
	fmt.Println(discord.APIURL())
	http.HandleFunc("POST /{guild}/{kind}", func(w http.ResponseWriter, r *http.Request) {
		data, _ := io.ReadAll(r.Body) // Dispatch refuses a part of it
		sessions, err := discord.Dispatch(sim.ParseID(r.PathValue("guild")), r.PathValue("kind"), json.RawMessage(data))
		if sessions != 1 {
			http.Error(w, fmt.Sprintf("%d sessions got the event: %v", sessions, err), http.StatusBadRequest)
		}
	})
	log.Fatal(http.Serve(ln, nil))
}
