import net from "node:net";

/** How long a connection on loopback may take before it counts as unanswered, in milliseconds. */
const waitMsMax = 100;

/** How many connections are made at a time. */
const batchCount = 64;

/**
 * Fills the queue of connections that wait for the stopped process behind `port` on loopback. From then on,
 * the kernel answers nobody who tries to connect, as if the machine were gone. The connections end with that
 * process.
 */
export async function clog(port: number): Promise<void> {
  for (;;) {
    const attempts = Array.from({ length: batchCount }, () => isAnswered(port));
    if ((await Promise.all(attempts)).includes(false)) return;
  }
}

function isAnswered(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ host: "127.0.0.1", port });
    const timer = setTimeout(() => {
      socket.destroy();
      resolve(false);
    }, waitMsMax);
    socket.on("error", () => {});
    socket.once("connect", () => {
      clearTimeout(timer);
      socket.unref();
      resolve(true);
    });
  });
}
