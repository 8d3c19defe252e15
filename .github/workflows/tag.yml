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
          go-version-file: go.mod
          cache: false
      - run: make release
      - run: tools/image --dist
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist

  publish:
    # Nothing is published until a maintainer lists places in this variable: see CONTRIBUTING.md.
    if: vars.PUBLISH_TO != ''
    needs: [check, build]
    runs-on: ubuntu-latest
    environment: release
    permissions:
      contents: write
    strategy:
      fail-fast: false
      matrix:
        place: ${{ fromJSON(vars.PUBLISH_TO) }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: dist
      - run: tools/publish "$PLACE" "$GITHUB_REF_NAME"
        env: # Each job gets only the secret of its own place.
          PLACE: ${{ matrix.place }}
          GH_TOKEN: ${{ matrix.place == 'github' && github.token || '' }}
          NPM_TOKEN: ${{ matrix.place == 'npm' && secrets.NPM_TOKEN || '' }}
          PYPI_TOKEN: ${{ matrix.place == 'pypi' && secrets.PYPI_TOKEN || '' }}
          IMAGE_TOKEN: ${{ matrix.place == 'image' && secrets.IMAGE_TOKEN || '' }}
          IMAGE: ${{ vars.IMAGE }}
          IMAGE_USER: ${{ vars.IMAGE_USER }}
