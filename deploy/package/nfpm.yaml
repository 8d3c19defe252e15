# The deb and the rpm. `make release` sets the variables.
name: botnode
arch: ${ARCH}
platform: linux
version: ${VERSION}
release: "1"
section: net
priority: optional
maintainer: botnode <https://github.com/botnode/botnode>
homepage: https://github.com/botnode/botnode
license: Apache-2.0
description: |-
  Keeps a Discord bot online through machine failures
  botnode runs a Discord bot on a cluster of nodes: caches, sessions and shards
  are replicated, so that any node can take over when another fails.
contents:
  - {src: "${STAGE}/botnode", dst: /usr/bin/botnode, expand: true, file_info: {mode: 0755}}
  - {src: "${STAGE}/discordsim", dst: /usr/bin/discordsim, expand: true, file_info: {mode: 0755}}
  - {src: "${STAGE}/systemd/botnode.service", dst: /usr/lib/systemd/system/botnode.service, expand: true, file_info: {mode: 0644}}
  - {dst: /etc/botnode, type: dir, file_info: {mode: 0755}}
  - {src: "${STAGE}/systemd/botnode.env", dst: /etc/botnode/botnode.env, expand: true, type: config|noreplace, file_info: {mode: 0600}}
  - {src: "${STAGE}/completions/botnode.bash", dst: /usr/share/bash-completion/completions/botnode, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/botnode.fish", dst: /usr/share/fish/vendor_completions.d/botnode.fish, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/botnode.zsh", dst: /usr/share/zsh/vendor-completions/_botnode, expand: true, packager: deb, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/botnode.zsh", dst: /usr/share/zsh/site-functions/_botnode, expand: true, packager: rpm, file_info: {mode: 0644}}
  - {src: "${STAGE}/systemd/worker.conf", dst: /usr/share/botnode/systemd/worker.conf, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/LICENSE", dst: /usr/share/doc/botnode/copyright, expand: true, file_info: {mode: 0644}}
scripts:
  postinstall: deploy/package/postinstall.sh
  preremove: deploy/package/preremove.sh
  postremove: deploy/package/postremove.sh
deb:
  compression: xz
rpm:
  group: System Environment/Daemons
  buildhost: localhost
  compression: xz
overrides:
  deb: {depends: [ca-certificates, passwd]}
  rpm: {depends: [ca-certificates, shadow-utils]}
