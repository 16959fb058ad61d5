/**
 * Notes on the starts of instances. The notes outlast a crash of this program, so that after a
 * restart it can find the start that may have caused the crash, and the instances that were still
 * starting. They are written at every start, so they have to be cheap: they are never synced to
 * disk.
 */
export interface StartNotes {
  /** The latest notes, perhaps from before a restart. */
  read(): NotedStarts;
  /** Replaces all notes. Failures are ignored: an instance starts without a note, too. */
  write(starts: NotedStarts): void;
}

export interface NotedStarts {
  /**
   * For each instance, how many times in a row this program will have crashed while starting it, if
   * it crashes now. Empty after a reboot.
   */
  readonly crashes: ReadonlyMap<string, number>;
  /** The instances that have not been ready since their start. */
  readonly unready: ReadonlySet<string>;
}
