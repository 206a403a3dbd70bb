import { expect, test } from "vitest";
import { changelogBreaksNothing } from "./changelog.ts";

const text = `# Changelog

## Unreleased

### Before you upgrade

- The log has a new record, which
  0.3.0 skips, as \`packages/wal/FORMAT.md\` says.
- A lock holds for less time, as \`docs/internals/store.md\` says.

Check your fakes.

### Removed

## 0.4.0 (2027-01-02)

### Fixed

- A lock names its holder.
- A fake no longer
  compiles.

## 0.3.0

### Upgrading

- A breaking change.
`;

test("changelogBreaksNothing finds what announces a break in the releases after 0.3.0", () => {
  const findings = changelogBreaksNothing([{ path: "CHANGELOG.md", text }]);
  expect(findings.map(({ line, message }) => `${line}: ${message}`)).toEqual([
    expect.stringMatching(/^9: "Before you upgrade" names only new formats/),
    expect.stringMatching(/^11: "Before you upgrade" names only new formats/),
    expect.stringMatching(/^13: use one of the headings/),
    expect.stringMatching(/^20: "no longer compiles" announces a break/),
  ]);
});
