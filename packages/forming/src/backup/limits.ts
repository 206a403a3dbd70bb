/** The durations of backups, in milliseconds. packages/forming/FORMAT.md gives the reasons for them. */
export const backupTimes = {
  /** How long the target may take to answer, and how much longer for each mebibyte that it stores. */
  call: 10_000,
  mebibyte: 500,
  /** How long an instance seeks its group before its first scan of the target. */
  scan: 2000,
  /** How long a backup that was found to be damaged is not read again. */
  damaged: 60_000,
  /** How long a pass of removing old files lasts, and how long a claim or a backup waits for it. */
  pruning: 5000,
  pruningWait: 1000,
  /** How long a leaving instance tries to save a backup. */
  lastBackup: 25_000,
  /** How long it tries again if that has failed, and how long it waits for another's backup. */
  lastAttempts: 3000,
  /** How long one of the last voters waits for its last backup before it warns that it keeps its vote. */
  lastWarning: 2000,
  /** How long one of the last voters tries to say in the claim that it has ended. */
  release: 10_000,
} as const;
