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
        node: ["20.19", "26"]
        include:
          - { os: ubuntu-24.04, node: "20.19" }
          - { os: ubuntu-24.04, node: "22" }
          - { os: ubuntu-24.04, node: "24" }
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: npm ci
      - run: npm test -- node/test/conformance.test.ts node/test/start-replica.test.ts app/test/store.test.ts
      # These use fast-check, which needs Node.js 22.
      - if: matrix.node != '20.19'
        run: npm test -- core wire wal runtime typed store coordinate sim client etcd server
