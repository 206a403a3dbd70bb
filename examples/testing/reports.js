// The application. It knows nothing of tests.
const { defaultStore, schedule } = require("quorate");

schedule("0 3 * * *", "report", async ({ slot }) => {
  const store = await defaultStore();
  await store.put(`reports/${new Date(slot).toJSON().slice(0, 10)}`, { madeAt: Date.now() });
});
