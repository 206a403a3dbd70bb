name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version-file: .node-version
          cache: npm
      - name: Allow the user namespaces that tests need
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: bash .ci/run
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: logs
          path: .tiers
          include-hidden-files: true
  # The tests that are left out here send signals, mount disks or read /proc, as only Linux allows.
  portable:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version-file: .node-version
          cache: npm
      - run: npm ci
      - run: npm test -- node/test/conformance.test.ts node/test/start-replica.test.ts app/test/store.test.ts
      - run: npm test -- packages/core packages/wire packages/wal packages/runtime packages/typed packages/store packages/coordinate packages/sim packages/client packages/etcd packages/server
