# Builds the packages of a tag, and attaches them to its release. docs/contributing.md has the procedure.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: write

jobs:
  packages:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          stage: packages
      - run: make packages TAG="$GITHUB_REF_NAME"
      - name: Attach the packages
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          tag=$GITHUB_REF_NAME
          if gh release view "$tag" > /dev/null 2>&1; then
            gh release upload "$tag" --clobber .build/packages/*
          else
            notes="See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$tag/CHANGELOG.md)."
            gh release create "$tag" --verify-tag --title "Logbook ${tag#v}" --notes "$notes" .build/packages/*
          fi
