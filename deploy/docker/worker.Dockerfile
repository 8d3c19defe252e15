# A discord.js bot and botnode in one image. Copy this file into the bot's repository. It needs the botnode image, which
# `make image` builds in botnode's repository.
# For discord.py, take python.Dockerfile.
# Run it with worker.compose.yaml, or by hand:
#
#     docker build --file worker.Dockerfile --tag mybot .
#     docker run --detach --stop-timeout 135 --volume mybot:/data --env DISCORD_TOKEN --env BOTNODE_BOOTSTRAP=true mybot
FROM node:26-slim
COPY --from=botnode /botnode /usr/local/bin/botnode
# botnode needs the system's CA certificates, which the Node.js image lacks.
COPY --from=botnode /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
# A new volume inherits the owner of /data.
COPY --from=botnode --chown=65532:65532 /data /data

WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --omit=dev
# Copy worker.Dockerfile.dockerignore too, or this puts .env and botnode-data, with their secrets, into the image.
# Pass the variables with `docker run --env-file .env`.
COPY . .
# For worker.compose.yaml: the paths that the bot writes become links into the volume.
ARG FILES
RUN set -e; for path in $(echo "$FILES" | tr , ' '); do \
      mkdir -p "$(dirname "$path")"; \
      rm -rf "$path"; \
      ln -s "/data/${path%/}" "${path%/}"; \
    done

USER 65532:65532
ENV BOTNODE_DATA_DIR=/data
VOLUME /data
# A hand-over takes longer than the ten seconds that Docker waits: give `docker run` --stop-timeout 135.
STOPSIGNAL SIGTERM
ENTRYPOINT ["botnode"]
# --files and --accept-deploys write to the working directory, so they need these two lines. On a volume that a node has
# used already, first move all that is in /data to /data/botnode-data.
#WORKDIR /data
#ENV BOTNODE_DATA_DIR=/data/botnode-data HOME=/data/.home
# For `botnode deploy`, also leave out the lines that copy and install the bot, and end with:
#   CMD ["start", "--files", "data", "--files", ".env", "--accept-deploys", "--", "node", "bot.js"]
# With --files alone, the bot has to find its data by the working directory, not by __dirname:
#   CMD ["start", "--files", "data", "--", "node", "/app/bot.js"]
# To connect to nodes that run elsewhere, replace "start" with "run", and set BOTNODE_PROXY and BOTNODE_CLIENT_KEY.
CMD ["start", "--", "node", "bot.js"]
