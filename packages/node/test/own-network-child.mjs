// This is one replica with default options, whose state is the number of its commands. It runs on a network
// of its own, which knows only the frames of 0.6.0, and decodes some. Its argument has its options as JSON. It
// answers each message, which names one of `calls`.
import { NodeClock, NodeRandom, openNodeDisk, openReplica, TcpNetwork } from "quorate";
import { decodeBatch, decodeFrame } from "quorate/wire";

const { id, addresses, dataDir } = JSON.parse(process.argv[2]);
const all = new Map(addresses.map((address, place) => [place + 1, address]));
const peers = new Map([...all].filter(([other]) => other !== id));
const tcp = new TcpNetwork({ id, clusterId: "test", listen: all.get(id), peers });
const patient = { timeoutMs: 60_000 };
const [forwardType, lastKnownType] = [5, 13];
let refusedCount = 0;
let firstForward;
let count = 0;

function isKnown(frame) {
  if (frame[3] > lastKnownType) return false;
  const { type, payload } = decodeFrame(frame);
  return type !== "raft" || decodeBatch(payload).length > 0;
}

const network = {
  open: (receiver, incarnation) => tcp.open(receiver, incarnation),
  send(to, chunks) {
    const frame = Buffer.concat(chunks);
    if (frame[3] === forwardType) firstForward ??= { to, frame };
    if (isKnown(frame)) return tcp.send(to, [frame]);
    refusedCount++;
    return true;
  },
  setPeers: (given) => tcp.setPeers(given),
  setRemoved: (ids) => tcp.setRemoved(ids),
  close: () => tcp.close(),
};

const replica = await openReplica({
  id,
  voters: [...all.keys()],
  addresses: all,
  clusterId: "test",
  stateMachine: {
    apply: (entries) =>
      entries.map(() => {
        count++;
        return new Uint8Array(0);
      }),
    query: () => count,
  },
  disk: await openNodeDisk(dataDir),
  network,
  clock: new NodeClock(),
  random: new NodeRandom(),
});

const calls = {
  writeLarge: () => replica.propose(Buffer.alloc(500_000), patient),
  writeHundred: () => Promise.all(Array.from({ length: 100 }, () => replica.propose("a", patient))),
  repeatFirst: () => tcp.send(firstForward.to, [firstForward.frame]),
  look: () => {},
};

async function answer(call) {
  await calls[call]();
  const read = await replica.read(undefined, patient);
  process.send({ count: read.answer, refusedCount, leader: replica.status().leader });
}

process.on("message", (call) => void answer(call));
process.send({});
