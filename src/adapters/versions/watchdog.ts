/**
 * Tells systemd that the event loop is running, so that systemd restarts a process that hangs
 * (sd_notify(3), `WatchdogSec`). The launcher calls this, because it is the unit's main process
 * also while a new version is on trial.
 */
import { execFile } from 'node:child_process';

/** Several notifications in a row may fail, for example while the machine is out of memory. */
const NOTIFICATIONS_PER_TIMEOUT = 5;

/**
 * Node cannot write to a Unix datagram socket, so `systemd-notify` does. As root, that program
 * sends in the name of its parent, and the unit need not accept notifications from instances.
 */
export function startWatchdog(timeoutMs: number): void {
  const intervalMs = timeoutMs / NOTIFICATIONS_PER_TIMEOUT;
  const report = (error: unknown) => {
    if (error) process.stderr.write(`systemd's watchdog cannot be notified: ${String(error)}\n`);
  };
  const notify = () => {
    try {
      execFile('systemd-notify', ['WATCHDOG=1'], report);
    } catch (error) {
      report(error);
    }
  };
  notify();
  setInterval(notify, intervalMs).unref();
}
