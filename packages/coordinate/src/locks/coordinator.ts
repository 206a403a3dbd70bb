import type { Connection } from "../front/connection.ts";
import { Claims } from "./claims.ts";
import type { Coordination } from "./coordination.ts";
import { Leaders } from "./leaders.ts";
import { Locks } from "./locks.ts";
import { Presences } from "./presences.ts";

/** Returns the methods for locks, leaders and presence, which all views of a store share. */
export function coordinationOn(connection: Connection): Coordination {
  const claims = new Claims(connection);
  const locks = new Locks(claims);
  const leaders = new Leaders(claims);
  const presences = new Presences(claims);
  return {
    lock: (name, options = {}) => locks.lock(name, options),
    tryLock: (name, options = {}) => locks.tryLock(name, options),
    withLock: (name, work, options = {}) => locks.withLock(name, work, options),
    lead: (name, work, options = {}) => leaders.lead(name, work, options),
    join: (name, value = null, options = {}) => presences.join(name, value, options),
    members: (name, options = {}) => presences.members(name, options),
  };
}
