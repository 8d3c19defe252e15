# Your own bot on one machine. Copy this file into the bot's folder as compose.yaml, beside worker.Dockerfile and
# worker.Dockerfile.dockerignore. See docs/install.md.

# The folders and files that the bot writes, with commas between them. They are kept in the volume, and in the backups.
# A file that is named here can be written, but not renamed or deleted: for that, name its folder.
x-files: &files data

services:
  bot:
    build:
      context: .
      dockerfile: worker.Dockerfile
      args: {FILES: *files}
    # The node works in the volume, and the bot beside its code. The bot's own command follows `exec`.
    working_dir: /data
    command: [start, --, sh, -c, cd /app && exec node bot.js]
    # DISCORD_TOKEN, and the bot's other variables.
    env_file: .env
    environment:
      BOTNODE_BOOTSTRAP: "true"
      BOTNODE_ID: bot
      BOTNODE_FILES: *files
      BOTNODE_DATA_DIR: /data/botnode-data
      BOTNODE_BACKUP_DIR: /data/botnode-backups
      HOME: /data/.home
    volumes: ["bot:/data"]
    restart: unless-stopped
    # botnode keeps its own program in memory, so that a bot which runs out of memory doesn't stall it.
    ulimits: {memlock: 1073741824}
    # The bot may finish the commands that it has begun.
    stop_grace_period: 135s

volumes: {bot: {}}
