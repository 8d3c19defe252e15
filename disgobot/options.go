package disgobot

import (
	"errors"
	"reflect"

	"github.com/disgoorg/disgo/bot"
	"github.com/disgoorg/disgo/rest"
)

// restConfig holds the REST settings among a client's options. Its fields are named like those of disgo's
// configuration, because readRESTConfig copies them by name.
type restConfig struct {
	RestClient           rest.Client
	RestClientConfigOpts []rest.ClientConfigOpt
	Rest                 rest.Rest
	RestConfigOpts       []rest.ConfigOpt
}

var errUnknownDisgo = errors.New("disgobot: can't read the REST options of this version of disgo: upgrade botnode")

// readRESTConfig applies options to an empty configuration. It uses reflection because disgo exports the fields of
// its configuration, but not the type.
func readRESTConfig[Config any, Option ~func(*Config)](opts []Option) (out restConfig, err error) {
	var config Config
	for _, opt := range opts {
		opt(&config)
	}
	from := reflect.ValueOf(config)
	to := reflect.ValueOf(&out).Elem()
	for _, field := range reflect.VisibleFields(to.Type()) {
		value := from.FieldByName(field.Name)
		if !value.IsValid() || value.Type() != field.Type {
			return out, errUnknownDisgo
		}
		to.FieldByIndex(field.Index).Set(value)
	}
	return out, nil
}

// warnReplaced warns if the author has built a REST client. That client is replaced, and its options can't be read from
// it.
func (c restConfig) warnReplaced(client *bot.Client) {
	if c.Rest != nil || c.RestClient != nil {
		client.Logger.Warn("disgobot: the REST client set with bot.WithRest or bot.WithRestClient is ignored: " +
			"pass its options with bot.WithRestConfigOpts and bot.WithRestClientConfigOpts")
	}
}
