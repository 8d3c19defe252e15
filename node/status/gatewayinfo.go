package status

import "github.com/botnode/botnode/admin/api"

// whyBudgetUnread returns why the leader can't read a bot's gateway information, or "".
func (f *finder) whyBudgetUnread(b *api.Bot) string {
	if f.Status.Leader == nil {
		return ""
	}
	return f.Reports[f.Status.Leader.ID].UnreadBudgets[b.Name]
}

// waitsForGatewayInfo reports whether no session can start until Get Gateway Bot answers.
func (f *finder) waitsForGatewayInfo(b *api.Bot) bool {
	hasStoredStarts := b.Layout > 0 && b.Identify.Remaining > f.Configs[b.Name].IdentifyReserve
	return !hasStoredStarts && f.whyBudgetUnread(b) != ""
}

func (f *finder) shardsWaitForGatewayInfo(b *api.Bot, waiting string) {
	lack := "the session starts that it has last allowed are used up"
	if b.Layout == 0 || b.Identify.Limit == 0 {
		lack = "the cluster has no earlier answer to go on with"
	}
	f.add("shards_not_ready", "the shards connect by themselves when that route answers",
		"bot %s: %s: %s, and %s", b.Name, waiting, f.whyBudgetUnread(b), lack)
}

// gatewayInfoUnread notes that a bot goes on with what Get Gateway Bot has answered earlier.
func (f *finder) gatewayInfoUnread(b *api.Bot) {
	why := f.whyBudgetUnread(b)
	if why == "" || b.Identify.Limit == 0 {
		return
	}
	f.note("gateway_info_unread", "none is needed: the leader keeps asking",
		"bot %s: %s; the cluster goes on with its last answer, by which %d of %d session starts are left",
		b.Name, why, b.Identify.Remaining, b.Identify.Limit)
}
