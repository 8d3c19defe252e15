# The manual as a site: `make site`. hooks.py supplies the pages and the navigation.
site_name: botnode
site_description: Keeps a Discord bot online through machine failures
docs_dir: static
site_dir: ../../bin/site
use_directory_urls: false # so that the pages also open from a folder, without a server
hooks: [hooks.py]

# There is no repo_url, with which the theme would ask GitHub for the number of stars.
extra:
  sources: https://github.com/botnode/botnode/blob/HEAD/
  generator: false

theme:
  name: material
  custom_dir: theme
  font: false # the theme's fonts come from Google
  features: [content.code.copy, navigation.top]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: { icon: material/weather-night, name: Dark colours }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: { icon: material/weather-sunny, name: Light colours }

extra_css: [site.css]

plugins:
  - search:
      separator: '\W+' # as in search.js
