# Publishes the documentation with GitHub Pages. In the settings of the repository, select "GitHub Actions" as their source.
name: Site

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read
  pages: write
  id-token: write

concurrency:
  group: site

env:
  RepositoryUrl: ${{ github.server_url }}/${{ github.repository }}

jobs:
  publish:
    runs-on: ubuntu-latest
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - run: eng/docs/site.sh
      - uses: actions/upload-pages-artifact@v5
        with:
          path: artifacts/site
      - id: deploy
        uses: actions/deploy-pages@v5
