name: site

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency: site # or an older commit's site could be published last

jobs:
  build:
    # Nothing is published until a maintainer lists the site in this variable: see CONTRIBUTING.md.
    if: contains(fromJSON(vars.PUBLISH_TO || '[]'), 'site')
    runs-on: ubuntu-latest
    container: golang:1.27-bookworm # the script installs Debian's packages
    env: # The checkout belongs to another user than root, so git has to be told to trust it.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .ci/run site
      - uses: actions/upload-pages-artifact@v4
        with:
          path: bin/site

  publish:
    needs: build
    runs-on: ubuntu-latest
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    permissions:
      pages: write
      id-token: write
    steps:
      - id: deploy
        uses: actions/deploy-pages@v4
