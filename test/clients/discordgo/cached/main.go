// Command cached is a discordgo bot that dumps its cache: see test/workers/cache_test.go.
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	dg "github.com/bwmarrin/discordgo"
)

var name = strings.TrimSuffix(filepath.Base(os.Getenv("CALLS")), ".calls")

func main() {
	address := cmp.Or(os.Getenv("BOTNODE_WORKER_URL"), os.Getenv("DISCORD_URL"))
	for _, url := range []*string{&dg.EndpointAPI, &dg.EndpointGateway} {
		*url = strings.Replace(*url, "https://discord.com", address, 1)
	}
	session, err := dg.New("Bot " + os.Getenv("DISCORD_TOKEN"))
	check(err)
	intents, err := strconv.Atoi(os.Getenv("INTENTS"))
	check(err)
	session.Identify.Intents = dg.Intent(intents)
	session.SyncEvents = true // so that a dump has the events before its command, and no others
	session.AddHandler(answer)
	check(session.Open())
	calls, err := os.OpenFile(os.Getenv("CALLS"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	check(err)
	_, err = fmt.Fprintln(calls, os.Getpid(), "0 ready 0 []")
	check(err)
	select {}
}

func answer(session *dg.Session, i *dg.InteractionCreate) {
	if i.ApplicationCommandData().Name == "dump" {
		dump, err := json.Marshal(map[string]any{"user": session.State.User, "guilds": session.State.Guilds})
		check(err)
		check(os.WriteFile(name+".cache", dump, 0o600))
	}
	check(session.InteractionRespond(i.Interaction, &dg.InteractionResponse{
		Type: dg.InteractionResponseChannelMessageWithSource,
		Data: &dg.InteractionResponseData{Content: fmt.Sprint(name, " ", os.Getpid(), ";")},
	}))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
