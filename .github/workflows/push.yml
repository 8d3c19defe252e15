name: push

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call: # from tag.yml

permissions:
  contents: read

jobs:
  check:
    timeout-minutes: 100
    runs-on: ubuntu-latest
    # The scripts install Debian's packages, and the tests make network namespaces as root.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    env: # The checkout belongs to another user than root, so git has to be told to trust it.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build the released versions
          persist-credentials: false
      - uses: actions/setup-node@v6 # Debian's is older
        with:
          node-version: 26
          package-manager-cache: false
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: bin/ci
