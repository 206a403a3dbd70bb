// Both kinds of Jest's fake timers, installed after the package is loaded, and then before.
const scenario = require("./any-timers.cjs");

jest.setTimeout(300_000);

test.each([{}, { legacyFakeTimers: true }])("fake timers with %j", async (config) => {
  const load = () => {
    jest.resetModules();
    return [require("quorate"), require("quorate/testing")];
  };
  jest.useRealTimers();
  const early = load();
  jest.useFakeTimers(config);
  await scenario(...early);
  await scenario(...load());
  expect(jest.getTimerCount()).toBe(0);
});
