package botnode

import (
	"slices"

	"go.uber.org/zap"
)

// HandlerFunc is a handler as middleware sees it: the event is in the Context.
type HandlerFunc func(*Context) error

// Middleware wraps every run of every handler that is registered after it. The middleware that was added first is the
// outermost. It may look at the Context, refuse the run with an error, or skip the run by returning nil, which
// acknowledges the event.
type Middleware func(next HandlerFunc) HandlerFunc

// Use adds middleware for all that is registered from here on: handlers, commands, components,
// modals, timers, schedules and answers. What was registered before runs without it.
func (b *Bot) Use(mw ...Middleware) { b.middleware = append(b.middleware, mw...) }

// wrap returns run inside of middleware.
func wrap(run HandlerFunc, middleware []Middleware) HandlerFunc {
	for _, mw := range slices.Backward(middleware) {
		run = mw(run)
	}
	return run
}

// wrapRoute wraps the function of an interaction in the middleware that was added after InteractionsHandler was
// registered. The earlier middleware already wraps InteractionsHandler itself.
func (b *Bot) wrapRoute(f func(*Interaction) error) func(*Interaction) error {
	b.middlewareUsed = len(b.middleware)
	if f == nil {
		return nil
	}
	run := wrap(func(c *Context) error {
		i := *c.routed
		i.Context = c
		return f(&i)
	}, b.middleware[b.routerMiddleware:])
	return func(i *Interaction) error {
		i.routed = i
		return run(i.Context)
	}
}

// warnUnusedMiddleware warns of a call of Use after the last registration. Such middleware never runs, although the
// author may rely on it to guard handlers.
func (rt *runtime) warnUnusedMiddleware() {
	if unused := len(rt.bot.middleware) - rt.bot.middlewareUsed; unused > 0 {
		rt.log().Warn("middleware is unused: call Use before registering the handlers it should wrap",
			zap.String("code", "middleware_unused"), zap.Int("count", unused))
	}
}
