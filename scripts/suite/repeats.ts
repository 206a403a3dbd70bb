/** What is needed of a test or a group of tests in Vitest. */
interface Task {
  mode: string;
  readonly meta: object;
  readonly tasks?: readonly Task[];
}

/** The variable that lists, line by line, the files of which only the tests of `longTest` are to run. */
export const partlyVariable = "PARTLY_LONG_FILES";

/** Skips the tests below `task` that `npm test` has too, and marks them in the report. */
export function skipRepeats(task: Task): void {
  if (task.tasks !== undefined) for (const each of task.tasks) skipRepeats(each);
  // A test that is skipped for another reason still counts as failed.
  else if (task.mode === "run" && !("isLong" in task.meta)) {
    task.mode = "skip";
    Object.assign(task.meta, { isRepeat: true });
  }
}
