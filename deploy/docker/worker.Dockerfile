# A bot in discord.js with its node. Take this file into the bot's repository; `make image` builds the image botnode.
# For discord.py, begin with python:3-slim, install with pip, and name python in the last line.
FROM node:22-slim
COPY --from=botnode /botnode /usr/local/bin/botnode
# Node.js brings its own authorities, so its image has none for botnode.
COPY --from=botnode /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
# A new volume takes over its owner.
COPY --from=botnode --chown=65532:65532 /data /data

WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --omit=dev
COPY . .

USER 65532:65532
ENV BOTNODE_DATA_DIR=/data
VOLUME /data
# A hand-over takes longer than the ten seconds that Docker waits: give `docker run` --stop-timeout 135.
STOPSIGNAL SIGTERM
ENTRYPOINT ["botnode"]
# For nodes that are elsewhere: run in place of start, with BOTNODE_PROXY and BOTNODE_CLIENT_KEY.
CMD ["start", "--", "node", "bot.js"]
