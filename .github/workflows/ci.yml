name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    name: ${{ matrix.step }}
    strategy:
      fail-fast: false
      matrix:
        step: [check, specification, docs, package, test, slow-tests, search]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # .ci/run installs Debian's packages, and only as root. Debian 12 also has the Redis 7.0 with
    # which the tests compare answers, and a Chromium that is not a snap.
    container:
      image: node:26-bookworm
      # Tests kill processes, and an init process must reap their orphans.
      options: --init
    steps:
      - uses: actions/checkout@v6
        with:
          # The tests of upgrades build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Give the checkout to root, because Git refuses that of another user
        run: chown -R root:root .
      - name: Fetch the package lists, and install systemd-analyze
        run: apt-get update -qq && apt-get install -y -qq --no-install-recommends systemd
        env:
          DEBIAN_FRONTEND: noninteractive
      - name: Install micromamba, for redis-py, Compose and actionlint
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
          generate-run-shell: false
      - run: .ci/run ${{ matrix.step }}
