name: nightly
on:
  schedule:
    - cron: "23 3 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  # The second tier installs its tools with the apt-get, conda and pip that the runner has.
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version-file: .node-version
          cache: npm
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - name: Allow the user namespaces that tests need
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: npm ci
      # The power failures need root.
      - run: sudo --preserve-env env "PATH=$PATH" npm run test:all
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: logs
          path: .tiers
          include-hidden-files: true
