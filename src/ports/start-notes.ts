/**
 * Records which instances are starting. The records survive a crash of this program, so that after
 * a restart it can identify the start that may have caused the crash, and the instances that were
 * still starting. They are written on every start, so they are never synced to disk.
 */
export interface StartNotes {
  /** Returns the most recently written notes, which may date from before a restart. */
  read(): NotedStarts;
  /**
   * Replaces all notes. Failures are ignored, because they must not prevent an instance from
   * starting.
   */
  write(starts: NotedStarts): void;
}

export interface NotedStarts {
  /**
   * For each starting instance, the number of consecutive times this program has crashed while
   * starting it, counting the current start as a crash in advance. Empty after a reboot.
   */
  readonly crashes: ReadonlyMap<string, number>;
  /** The instances that have not been ready since their start. */
  readonly unready: ReadonlySet<string>;
}
