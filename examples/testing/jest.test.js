const { testGroup } = require("quorate/testing");

let group;

beforeEach(async () => {
  jest.useFakeTimers();
  group = await testGroup({ now: "2030-05-01", onTime: (now) => jest.setSystemTime(now) });
});

afterEach(() => group.close());

test("one of three instances sends the report, also after a crash", async () => {
  const send = jest.fn();
  for (const store of group.stores) store.schedule("0 3 * * *", "report", send);
  await group.advance("24h");
  expect(send).toHaveBeenCalledTimes(1);

  await group.crash(0);
  await group.advance("24h");
  expect(send).toHaveBeenCalledTimes(2);
});

test("the application writes its report at three", async () => {
  group.useAsDefault();
  jest.isolateModules(() => require("./reports.js"));
  await group.advance("24h");
  const { value } = await group.stores[0].get("reports/2030-05-01");
  expect(value.madeAt).toBe(Date.parse("2030-05-01T03:00:00Z"));
});
