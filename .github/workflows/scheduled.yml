name: scheduled

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  search:
    # GitHub ends a job after six hours. So each step has a job, and the step workers, which may take twelve, has none.
    strategy:
      fail-fast: false
      matrix:
        step: [fuzz, model, search, members, searched-guards, chaos, soak, reproduce]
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
      - run: .ci/scheduled ${{ matrix.step }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.step }}
          path: bin/ci
