// Every instance calls `runTasks` when it starts, and any instance can add tasks.
import { defaultStore } from "quorate";
import { addTask, runTasks } from "./delayed-task.ts";

const store = await defaultStore();

runTasks(store, async ({ data }) => console.log("reminding", data));

await addTask(store, Date.now() + 1000, { id: "remind/order-42", data: "ada@example.com" });
// => reminding ada@example.com
