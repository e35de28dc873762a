# Runs all tests each night, and on request. The release workflow calls this one first.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  run:
    uses: ./.github/workflows/ci.yml
    with:
      script: run

  full:
    strategy:
      fail-fast: false
      matrix:
        part: [race, replay, models, promises, scenarios, upgrades, nfs, counts, gateways, guides, outages, packages, containers]
    uses: ./.github/workflows/ci.yml
    with:
      script: full
      part: ${{ matrix.part }}
