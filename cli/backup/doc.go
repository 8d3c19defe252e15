// Package backup (not public API) has the commands that save, list and restore backups, and `botnode recover`.
package backup
