// Command compiled is a bot in the oldest discordgo that the manual names. It knows nothing of botnode.
package main

import (
	"log"
	"os"
	"time"

	"github.com/bwmarrin/discordgo"
)

func main() {
	session, err := discordgo.New("Bot " + os.Getenv("DISCORD_TOKEN"))
	if err != nil {
		log.Fatal(err)
	}
	session.AddHandler(func(s *discordgo.Session, i *discordgo.InteractionCreate) {
		err := s.InteractionRespond(i.Interaction, &discordgo.InteractionResponse{
			Type: discordgo.InteractionResponseChannelMessageWithSource,
			Data: &discordgo.InteractionResponseData{Content: "pong"},
		})
		if err != nil {
			log.Print(err)
		}
	})
	time.Sleep(2 * time.Second) // it loads, so that a restart outlasts the three seconds of a command
	if err := session.Open(); err != nil {
		log.Fatal(err)
	}
	select {}
}
