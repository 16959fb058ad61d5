/**
 * A node consists of subsystems: parts that start and stop with it (ADR 0002).
 *
 *  - subsystems/start-in-order: A subsystem starts after those that stand before it in the list,
 *    and stops before them.
 *  - subsystems/stop-on-failure: If a subsystem fails to start, all that have started stop, and the
 *    node does not start.
 */
import { closeAll } from '../drivers/close-all.ts';

export interface Subsystem {
  /**
   * If this rejects, it must have released everything it acquired, because `stop` is not called.
   */
  start?(): Promise<void> | void;
  stop?(): Promise<void> | void;
}

/** Starts the subsystems in order, and returns a function that stops them. */
export async function startSubsystems(
  subsystems: readonly Subsystem[],
): Promise<() => Promise<void>> {
  const started: Subsystem[] = [];
  const stop = () =>
    closeAll(
      started
        .splice(0)
        .reverse()
        .map((subsystem) => () => subsystem.stop?.()),
    );
  for (const subsystem of subsystems) {
    try {
      await subsystem.start?.();
    } catch (error) {
      await stop().catch(() => undefined); // the first failure is the one to report
      throw error;
    }
    started.push(subsystem);
  }
  return stop;
}
