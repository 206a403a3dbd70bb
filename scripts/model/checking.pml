/*
 * How a search is told which guard to leave out, and what to look for. The names of guards, promises and histories
 * are those of checks.ts, and become numbers. Both choices are made at run time, so that one compilation serves all.
 */

hidden byte WITHOUT, SOUGHT;

inline readChoices() {
  c_code { WITHOUT = atoi(getenv("WITHOUT")); SOUGHT = atoi(getenv("SOUGHT")); }
}

#define HAS(guard) (WITHOUT != guard)
#define GUARD(guard, condition) (WITHOUT == guard || (condition))

#define BIT(i) (1 << (i))
#define IN(i, set) (((set) & BIT(i)) != 0)

/* A counterexample prints each step with its `i`: the instance, the write, the backup or the target that it concerns. */
#define PRINT(text) printf("STEP %d ", i); printf(text); printf("\n")

#define WHEN(condition) if :: (condition) ->
#define END ; :: else fi

#define CHECK(name, condition) assert((SOUGHT != anyPromise && SOUGHT != name) || (condition))

/* How many events of the sought history have happened, in their order. No rule reads this. */
byte events;
#define EVENT(history, number, condition) \
  events = (SOUGHT == history && events == number - 1 && (condition) -> number : events)
#define LAST_EVENT(history, number, condition) assert(!(SOUGHT == history && events == number - 1 && (condition)))
