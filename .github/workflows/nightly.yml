# Runs all tests each night, and on request.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        script: [run, full] # .ci/run and .ci/full
    uses: ./.github/workflows/ci.yml
    with:
      script: ${{ matrix.script }}
