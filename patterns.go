package botnode

import (
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/internal/seldom"
)

// This file warns of mistakes with the patterns of custom ids. None panics, since each may be meant.

// warnLiteralBraces tells of patterns such as "vote:{x}", whose braces are no variable.
func (rt *runtime) warnLiteralBraces() {
	if rt.bot.router == nil {
		return
	}
	for _, pattern := range rt.bot.router.LiteralBraces() {
		rt.log().Warn("a pattern has braces that are no variable", zap.String("code", "pattern_mismatch"),
			zap.String("pattern", pattern), zap.String("hint", "a variable is a whole segment, as in vote/{choice}"))
	}
}

// warnUnmatched tells of a component or a modal whose custom id no pattern matches.
func (c *Context) warnUnmatched() {
	id := jsonscan.String(jsonscan.Get(jsonscan.Get(c.Raw(), "data"), "custom_id"))
	if id != "" {
		c.rt.warnPattern("no pattern matches the custom id of a component or a modal",
			zap.String("custom_id", id), zap.Strings("patterns", c.rt.bot.router.Patterns()))
	}
}

// Var returns the segment of the custom_id that matched {name} in the pattern.
func (i *Interaction) Var(name string) string {
	value, ok := i.vars[name]
	if !ok && len(i.vars) > 0 {
		i.rt.warnPattern("Var asks for a variable that the pattern doesn't have",
			zap.String("variable", name), zap.String("command", i.command))
	}
	return value
}

func (rt *runtime) warnPattern(message string, fields ...zap.Field) {
	fields = append(fields, zap.String("code", "pattern_mismatch"), seldom.Now())
	rt.warnings.Add(message, func(times int) { rt.log().Warn(message, append(fields, zap.Int("times", times))...) })
}
