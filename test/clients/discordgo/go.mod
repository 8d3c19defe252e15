module github.com/botnode/botnode/test/clients/discordgo

go 1.27.0

require github.com/bwmarrin/discordgo v0.29.0

require (
	github.com/gorilla/websocket v1.5.3 // indirect
	golang.org/x/crypto v0.62.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)
