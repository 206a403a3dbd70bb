// A view refers to the histories of its members, which cannot cross to another thread. So the sender
// passes on what is new in each history, and the receiver adds that to a copy.
import type { GroupUpdate } from "@quorate/runtime";
import { Cursors, type GroupView } from "./group-view.ts";
import { MemberHistory } from "./member-history.ts";

/** A view as plain data. */
export interface SentView {
  readonly update: GroupUpdate;
  /** For each member of the update, the number of its history. A member that starts anew has another. */
  readonly histories: readonly number[];
}

/** Turns views into plain data for one `ViewReceiver`, which must get all of it in order. */
export class ViewSender {
  readonly #cursors = new Cursors();
  readonly #numbers = new WeakMap<MemberHistory, number>();
  #lastNumber = 0;

  send(view: GroupView): SentView {
    const histories = view.members.map(({ trail }) =>
      this.#numbers.getOrInsertComputed(trail, () => ++this.#lastNumber),
    );
    return { update: this.#cursors.updateOf(view, false), histories };
  }
}

/** Turns the data of a `ViewSender` into views again. */
export class ViewReceiver {
  #histories = new Map<number | undefined, MemberHistory>();

  receive({ update, histories }: SentView): GroupView {
    const earlier = this.#histories;
    this.#histories = new Map();
    const members = update.members.map(({ samples, events, ...member }, at) => {
      const trail = earlier.get(histories[at]) ?? new MemberHistory();
      this.#histories.set(histories[at], trail);
      for (const sample of samples) trail.samples.add(sample);
      for (const event of events) trail.events.add(event);
      return { member, trail };
    });
    return { ...update, members };
  }
}
