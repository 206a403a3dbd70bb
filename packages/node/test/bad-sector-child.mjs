// This is one replica with default options, whose state is the number of its commands. Its argument has its
// options as JSON. It answers each message, which names one of `calls`, and prints its warnings.
import fs from "node:fs";
import { join } from "node:path";
import { startReplica } from "quorate";

const options = JSON.parse(process.argv[2]);
const patient = { timeoutMs: 120_000 };
let count = 0;

const replica = await startReplica({
  ...options,
  stateMachine: {
    apply: (entries) => entries.map(() => Buffer.from(String(++count))),
    query: () => count,
  },
  onError: ({ message }) => console.log(message),
});

/** Lets each read of a byte early in the log fail from now on, as the system does at a bad sector. */
function loseSector() {
  const names = fs.readdirSync(options.dataDir).filter((name) => name.endsWith(".wal"));
  const files = names.toSorted().map((name) => fs.statSync(join(options.dataDir, name)));
  const [bad, offset] = [files.find(({ size }) => size > 100_000), 50_000];
  const { read } = fs;
  fs.read = (fd, ...rest) => {
    const [, , length, position, done] = rest;
    const isBad =
      fs.fstatSync(fd).ino === bad.ino && position <= offset && offset < position + length;
    const error = Object.assign(new Error("EIO: i/o error, read"), { code: "EIO" });
    if (isBad) setImmediate(() => done(error));
    else read(fd, ...rest);
  };
}

const calls = {
  async writeMuch() {
    for (let left = 100; left > 0; left--) await replica.propose(Buffer.alloc(100_000), patient);
  },
  loseSector,
  look: () => {},
};

async function answer(call) {
  await calls[call]();
  const read = await replica.read(undefined, patient);
  process.send({ count: read.answer, leader: replica.status().leader });
}

process.on("message", (call) => void answer(call));
process.send({});
