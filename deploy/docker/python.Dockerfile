# worker.Dockerfile for a discord.py bot. Copy this file into the bot's repository under that name. The comments there
# say how to run it without Compose, and how to change it.
FROM python:3-slim
COPY --from=botnode /botnode /usr/local/bin/botnode
# A new volume inherits the owner of /data.
COPY --from=botnode --chown=65532:65532 /data /data

WORKDIR /app
COPY requirements.txt ./
RUN pip install --no-cache-dir --requirement requirements.txt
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
CMD ["start", "--", "python", "bot.py"]
