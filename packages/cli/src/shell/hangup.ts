import { isatty } from "node:tty";

/** What SIGHUP can mean. */
export interface Hangup {
  /** The terminal of this process was closed. */
  readonly onClosed: () => void;
  /** Somebody sent the signal: by convention, a request to read files again. */
  readonly onAsked: () => void;
}

/**
 * Listens to SIGHUP. Under `nohup` a process has no terminal that it could lose. It needs this nevertheless:
 * Node.js makes ignored signals fatal again when it starts.
 */
export function listenToHangup(
  { onClosed, onAsked }: Hangup,
  isTerminal: (fd: number) => boolean = isatty,
): void {
  const terminals = [1, 2].filter(isTerminal);
  process.on("SIGHUP", () => {
    // On Windows, only closing the terminal causes it.
    const isClosed =
      process.platform === "win32" || (terminals.length > 0 && !terminals.some(isTerminal));
    if (isClosed) onClosed();
    else onAsked();
  });
}
