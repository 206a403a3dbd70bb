import { expect, test } from "vitest";
import { confirmMs, type LinkHealth, LinkProbe, probeBytesMin } from "./link-probe.ts";

const deadMs = 2000;
const retryMs = 60_000;

/** A connection that is checked at every confirmation of the peer, which says how much has arrived. */
class Checked {
  readonly linkProbe: LinkProbe = new LinkProbe(deadMs, retryMs);
  nowMs = 0;
  sentBytes = 0;

  begin(sentBytes: number, roundTripMs: number): void {
    this.linkProbe.begin(this.nowMs, roundTripMs);
    this.sentBytes = sentBytes;
  }

  /** Checks until a verdict other than "works", but for at most a minute. */
  fate(
    arrivedBytes: number,
    isHeard = true,
  ): { readonly health: LinkHealth; readonly afterMs: number } {
    const beganMs = this.nowMs;
    for (;;) {
      this.nowMs += confirmMs;
      if (isHeard) this.linkProbe.heard();
      const health = this.linkProbe.check({ sentBytes: this.sentBytes, arrivedBytes }, this.nowMs);
      const afterMs = this.nowMs - beganMs;
      if (health !== "works" || afterMs >= 60_000) return { health, afterMs };
    }
  }
}

test("LinkProbe keeps a connection on which everything arrives", () => {
  const link = new Checked();
  link.begin(probeBytesMin, 1);
  expect(link.fate(probeBytesMin).health).toBe("works");
});

test("LinkProbe gives up a connection whose peer is alive but receives nothing more", () => {
  const link = new Checked();
  link.begin(probeBytesMin + 6000, 1);
  expect(link.fate(probeBytesMin)).toEqual({ health: "stuck", afterMs: deadMs + 2 * confirmMs });
  // Nothing is said about large packets: they have arrived before.
  link.begin(0, 1);
  expect(link.linkProbe.isNarrow).toBe(false);
});

test("LinkProbe gives up a connection on which nothing comes back, and concludes nothing else", () => {
  const link = new Checked();
  link.begin(probeBytesMin, 1);
  expect(link.fate(0, false)).toEqual({ health: "silent", afterMs: deadMs + 2 * confirmMs });
  link.begin(0, 1);
  expect(link.linkProbe.isNarrow).toBe(false);
});

test("LinkProbe sends small pieces after a probe was lost, until it is worth another try", () => {
  const link = new Checked();
  link.begin(probeBytesMin, 1);
  const { health, afterMs } = link.fate(0);
  expect(health).toBe("probe-lost");
  expect(afterMs).toBeLessThan(deadMs);
  link.begin(20, 1);
  expect(link.linkProbe.isNarrow).toBe(true);
  // It waits for a moment at which nothing is on its way.
  link.nowMs += retryMs;
  expect(link.fate(19).health).toBe("stuck");
  link.nowMs -= retryMs;
  link.begin(20, 1);
  link.nowMs += retryMs;
  expect(link.fate(20)).toEqual({ health: "worth-a-try", afterMs: confirmMs });
  link.begin(probeBytesMin, 1);
  expect(link.linkProbe.isNarrow).toBe(false);
});

test("LinkProbe waits longer for a probe that travels far", () => {
  const link = new Checked();
  link.begin(probeBytesMin, 1);
  const near = link.fate(0).afterMs;
  const far = new Checked();
  far.begin(probeBytesMin, 1000);
  expect(far.fate(0)).toEqual({ health: "probe-lost", afterMs: near + 1000 - confirmMs });
  // But no longer than for anything else.
  const farther = new Checked();
  farther.begin(probeBytesMin, 60_000);
  expect(farther.fate(0)).toEqual({ health: "probe-lost", afterMs: deadMs + confirmMs });
});

test("LinkProbe finds a stuck connection in time although its peer confirms seldom", () => {
  const calmCount = 3;
  const linkProbe = new LinkProbe(deadMs, retryMs, calmCount);
  linkProbe.begin(0, 1);
  linkProbe.check({ sentBytes: probeBytesMin, arrivedBytes: probeBytesMin }, 0);
  const healths = Array.from({ length: deadMs / confirmMs + calmCount }, (_, count) => {
    if (count % calmCount === 0) linkProbe.heard();
    return linkProbe.check(
      { sentBytes: probeBytesMin + 100, arrivedBytes: probeBytesMin },
      count * confirmMs,
    );
  });
  expect(healths.indexOf("stuck")).toBe(deadMs / confirmMs + 1);
});
