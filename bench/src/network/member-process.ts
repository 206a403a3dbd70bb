// A member of a `NetworkGroup`, together with its callers. A task that throws ends the process.
import { etcdService } from "./etcd-service.ts";
import { hostService, replicaService, storeService } from "./quorate-services.ts";
import type { Launch } from "./service.ts";
import { type Tasks, tasksOf } from "./tasks.ts";

/** Each message to the process after its `Launch`. */
export interface Request {
  readonly ticket: number;
  readonly task: keyof Tasks;
  readonly args: readonly unknown[];
}

/** The answer to the request with the same ticket. Ticket 0 says that the member has started. */
export interface Reply<Answer> {
  readonly ticket: number;
  readonly answer: Answer;
}

process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
const launch = await new Promise<Launch>((resolve) => process.once("message", resolve));
const services = {
  replica: replicaService,
  store: storeService,
  "store-no-thread": storeService,
  host: hostService,
  etcd: etcdService,
};
const tasks = tasksOf(await services[launch.system](launch));
const say = (reply: Reply<unknown>): void => void process.send?.(reply);

async function carryOut({ ticket, task, args }: Request): Promise<void> {
  say({ ticket, answer: await Reflect.apply(tasks[task], tasks, args) });
}

process.on("message", (request: Request) => void carryOut(request));
say({ ticket: 0, answer: undefined });
