package why

// permissionFor has the permission that each common route needs, by the name that it has in Discord's settings.
var permissionFor = map[string]string{
	"DELETE /channels/{id}/messages/{id}":                        "Manage Messages",
	"POST /channels/{id}/messages/bulk-delete":                   "Manage Messages",
	"DELETE /channels/{id}/messages/{id}/reactions":              "Manage Messages",
	"DELETE /channels/{id}/messages/{id}/reactions/{emoji}":      "Manage Messages",
	"DELETE /channels/{id}/messages/{id}/reactions/{emoji}/{id}": "Manage Messages",
	"PUT /channels/{id}/messages/{id}/reactions/{emoji}/@me":     "Add Reactions and Read Message History",
	"PUT /channels/{id}/pins/{id}":                               "Pin Messages",
	"PUT /channels/{id}/messages/pins/{id}":                      "Pin Messages",
	"POST /channels/{id}/messages/{id}/threads":                  "Create Public Threads",
	"POST /channels/{id}/invites":                                "Create Invite",
	"POST /channels/{id}/webhooks":                               "Manage Webhooks",
	"PATCH /channels/{id}":                                       "Manage Channels or Manage Threads",
	"DELETE /channels/{id}":                                      "Manage Channels or Manage Threads",
	"PUT /channels/{id}/permissions/{id}":                        "Manage Roles",
	"DELETE /channels/{id}/permissions/{id}":                     "Manage Roles",

	"POST /guilds/{id}/channels":                  "Manage Channels",
	"GET /guilds/{id}/bans":                       "Ban Members",
	"PUT /guilds/{id}/bans/{id}":                  "Ban Members",
	"DELETE /guilds/{id}/bans/{id}":               "Ban Members",
	"DELETE /guilds/{id}/members/{id}":            "Kick Members",
	"PUT /guilds/{id}/members/{id}/roles/{id}":    "Manage Roles",
	"DELETE /guilds/{id}/members/{id}/roles/{id}": "Manage Roles",
	"POST /guilds/{id}/roles":                     "Manage Roles",
	"PATCH /guilds/{id}/roles/{id}":               "Manage Roles",
	"DELETE /guilds/{id}/roles/{id}":              "Manage Roles",
	"PATCH /guilds/{id}":                          "Manage Server",
	"GET /guilds/{id}/audit-logs":                 "View Audit Log",

	"PATCH /guilds/{id}/members/{id}": "the permission that matches the change, " +
		"such as Timeout Members or Manage Nicknames",
}
