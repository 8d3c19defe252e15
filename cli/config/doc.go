// Package config (not public API) has `botnode config`, which shows and changes a bot's replicated configuration.
package config
