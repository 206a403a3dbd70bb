/** The durations of backups, in milliseconds. docs/internals/backups.md gives the reasons for them. */
export const backupTimes = {
  /** How long the target may take to answer, and how much longer for each mebibyte that it stores. */
  call: 10_000,
  mebibyte: 500,
  /** How long an instance seeks its group before it reads the target. */
  survey: 2000,
  /** How long a backup that was found to be damaged is not read again. */
  damaged: 60_000,
  /** How long a leaving instance goes on with new attempts at a backup, and waits for another's. */
  lastAttempts: 3000,
  /** How long it waits for a backup that is under way. */
  lastBackup: 25_000,
  /** How long one of the last voters tries to say in the claim that it has ended. */
  release: 10_000,
} as const;
