package errorlist

import (
	"slices"
	"strings"
)

// routeWords are the placeholders of rest.ParseRoute, and the fixed segments of Discord's paths.
var routeWords = strings.Fields(`{id} {token} {emoji} {code}
	@me @original active activity-instances answers applications archived attachment audit-logs auto-moderation bans
	bot bulk bulk-ban bulk-delete callback channel-linking channels commands connections consume counts crosspost
	dms emojis entitlements exceptions expire followers gateway github guilds incident-actions integrations
	interactions invites job-status keys lobbies member member-counts members messages metadata moderation-metadata
	new-member-welcome oauth2 onboarding partner-sdk permissions pins polls preview private provisional-accounts
	prune public reactions recipients regions requests role-connection role-connections roles rules scheduled-events
	search send-soundboard-sound skus slack soundboard-default-sounds soundboard-sounds stage-instances
	sticker-packs stickers subscriptions target-users templates thread-members threads token typing unmerge userinfo
	users vanity-url voice voice-states voice-status webhooks welcome-screen widget widget.json widget.png`)

// publicRoute cuts a route off at its first unknown segment. That segment may be a token or a user's text, which may
// itself contain slashes.
func publicRoute(route string) string {
	segments := strings.Split(route, "/")
	for i, s := range segments {
		if s != "" && !slices.Contains(routeWords, s) {
			return strings.Join(append(segments[:i], "{...}"), "/")
		}
	}
	return route
}
