# A minimal image: a static binary, CA certificates and a data directory. For your own Go bot, copy this file into its
# repository and build with `--build-arg PROGRAM=.`. The bot's binary is installed as /botnode.
FROM golang:1.27 AS build
ARG PROGRAM=./cmd/botnode
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags='-s -w' -o /out/botnode "$PROGRAM" && mkdir /out/data

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /out/botnode /botnode
# A new volume inherits the owner of /data.
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532
ENV BOTNODE_DATA_DIR=/data
VOLUME /data
STOPSIGNAL SIGTERM
ENTRYPOINT ["/botnode"]
CMD ["start"]
