/* Restarts, and directories from the past. A pause needs no step, since no process ever has to take one. */

inline restart(i) {
  abandon(i);
  stepDown(i);
  cut = cut & ~BIT(i);
  WHEN(HAS(sameProcess))
    WHEN(applied[i].closing > barred[i]) barred[i] = applied[i].closing END;
    WHEN(record.closing > barred[i]) barred[i] = record.closing END
  END;
  WHEN(!HAS(durablePromise)) endPromise(i) END;
  WHEN(!HAS(quietAfterRestart) && promised[i] != 0) quiet = quiet | BIT(i) END;
  WHEN(!HAS(durableWaiver)) waived[i] = 0 END;
  EVENT(restartAfterRelease, 2, newest.released)
}

Record copied;
byte copiedPromised[3], copiedWaived[3];

inline copyDisks() {
  copyRecord(copied, record);
  for (j : 0 .. 2) { copiedPromised[j] = promised[j]; copiedWaived[j] = waived[j] }
  skip
}

inline putDisksBack() {
  copyRecord(record, copied);
  copyRecord(copied, noRecord);
  for (j : 0 .. 2) {
    apply(j);
    barred[j] = 0;
    restart(j);
    promised[j] = copiedPromised[j]; waived[j] = copiedWaived[j];
    copiedPromised[j] = 0; copiedWaived[j] = 0
  }
  quiet = 0; lease = false; committed = false;
  voidPermit();
  fromPast = true; wasPutBack = true
}
