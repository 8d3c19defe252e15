package botnode

import (
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/internal/logthrottle"
)

// warnLiteralBraces warns of patterns such as "vote:{x}", whose braces are matched literally.
func (rt *runtime) warnLiteralBraces() {
	if rt.bot.router == nil {
		return
	}
	for _, pattern := range rt.bot.router.LiteralBraces() {
		rt.log().Warn("braces in this custom ID pattern are matched literally, not as a variable",
			zap.String("code", "pattern_mismatch"),
			zap.String("pattern", pattern),
			zap.String("hint", "a variable must fill a whole segment between slashes, as in vote/{choice}"))
	}
}

// warnUnmatched warns of a component or a modal whose custom id no pattern matches.
func (c *Context) warnUnmatched() {
	id := jsonscan.String(jsonscan.Get(jsonscan.Get(c.Raw(), "data"), "custom_id"))
	if id != "" {
		c.rt.warnPattern("no registered pattern matches the custom ID of a component or modal",
			zap.String("custom_id", id), zap.Strings("patterns", c.rt.bot.router.Patterns()))
	}
}

// Var returns the segment of the custom_id that matched {name} in the pattern.
func (i *Interaction) Var(name string) string {
	value, ok := i.vars[name]
	if !ok && len(i.vars) > 0 {
		i.rt.warnPattern("Interaction.Var: the custom ID pattern has no such variable",
			zap.String("variable", name), zap.String("command", i.command))
	}
	return value
}

func (rt *runtime) warnPattern(message string, fields ...zap.Field) {
	fields = append(fields, zap.String("code", "pattern_mismatch"), logthrottle.Now())
	rt.warnings.Add(message, func(times int) { rt.log().Warn(message, append(fields, zap.Int("times", times))...) })
}
