name: tag

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  check:
    uses: ./.github/workflows/push.yml

  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          # The newest patch release. go.mod's line names the oldest, which lacks the security fixes since.
          go-version: "1.27"
          check-latest: true
          cache: false
      - run: make release
      - run: tools/image --dist
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist

  # Nothing is published until a maintainer lists places in PUBLISH_TO: see CONTRIBUTING.md. Each place has a job, which
  # has only the rights that this place needs. npm and PyPI know this file and the environment by their names.
  github:
    if: contains(fromJSON(vars.PUBLISH_TO || '[]'), 'github')
    needs: [check, build]
    runs-on: ubuntu-latest
    environment: release
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: dist
      - run: tools/publish github "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}

  npm:
    if: contains(fromJSON(vars.PUBLISH_TO || '[]'), 'npm')
    needs: [check, build]
    runs-on: ubuntu-latest
    environment: release
    permissions:
      contents: read
      id-token: write # for trusted publishing
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: dist
      - uses: actions/setup-node@v6
        with:
          node-version: 26 # trusted publishing needs npm 11.5.1 or later
          package-manager-cache: false
      - run: tools/publish npm "$GITHUB_REF_NAME"

  pypi:
    if: contains(fromJSON(vars.PUBLISH_TO || '[]'), 'pypi')
    needs: [check, build]
    runs-on: ubuntu-latest
    environment: release
    permissions:
      contents: read
      id-token: write # for trusted publishing
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: dist
      - run: tools/publish pypi "$GITHUB_REF_NAME"
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: bin/wheels

  image:
    if: contains(fromJSON(vars.PUBLISH_TO || '[]'), 'image')
    needs: [check, build]
    runs-on: ubuntu-latest
    environment: release
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: dist
      - run: tools/publish image "$GITHUB_REF_NAME"
        env:
          IMAGE: ${{ vars.IMAGE }}
          IMAGE_USER: ${{ vars.IMAGE_USER }}
          IMAGE_TOKEN: ${{ secrets.IMAGE_TOKEN }}
