/**
 * A transient systemd unit that does nothing until it is stopped. Tendril's own unit cannot stop
 * the containers, because it may be inactive when the machine shuts down.
 *
 *  - oci/graceful-shutdown: When systemd shuts the machine down, each container gets its stop
 *    signal and its grace period after tendril has exited, and before networks and mounts go down.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { limits } from '../../core/base/limits/limits.ts';
import { createHome, memoryFolders } from '../shared/linux/memory-folders.ts';
import { readOrNull } from '../shared/linux/proc.ts';
import { run } from '../shared/networks/network-programs.ts';

/** A monitor works in its bundle, which tells it from another process with the same id. */
const STOP_SCRIPT = `
is_running() { read -r pid <"$1/monitor" && [ "/proc/$pid/cwd" -ef "$1" ]; } 2>/dev/null
for bundle in "$1"/*; do is_running "$bundle" && kill "$pid"; done
for bundle in "$1"/*; do while is_running "$bundle"; do sleep 0.1; done; done
`;

export class ShutdownUnit {
  readonly #node: string;
  readonly #name: string;
  #installed: Promise<void> | null = null;

  constructor(node: string) {
    this.#node = node;
    this.#name = `tendril-containers-${node}.service`;
  }

  /** Does nothing without systemd. After a rejection, the next call tries again. */
  async install(): Promise<void> {
    if (!existsSync('/run/systemd/system')) return;
    this.#installed ??= this.#start().catch((error: unknown) => {
      this.#installed = null;
      throw error;
    });
    await this.#installed;
  }

  /** Call this only when no container runs. Does not wait, because tendril has to stop first. */
  async remove(): Promise<void> {
    if (this.#installed !== null)
      await run('systemctl', ['stop', '--no-block', this.#name]).catch(() => undefined);
  }

  async #start(): Promise<void> {
    const home = createHome(memoryFolders('containers'), this.#node);
    const script = join(home, 'stop.sh');
    writeFileSync(script, STOP_SCRIPT, { mode: 0o600 });
    if (await run('systemctl', ['is-active', this.#name]).catch(() => '')) return;
    const groups = (readOrNull('/proc/self/cgroup') ?? '').split(/[/\n]/);
    const timeoutMs = limits.containerShutdownMs;
    // Units stop in the reverse of this order.
    const properties = [
      'After=network.target network-online.target remote-fs.target nss-lookup.target',
      `Before=${groups.find((name) => name.endsWith('.service')) ?? 'tendril.service'}`,
      'Description=Containers of Tendril',
      'IgnoreOnIsolate=yes',
      `ExecStop=-/bin/sh ${script} ${home}/bundles`,
      `TimeoutStopSec=${timeoutMs}ms`,
    ].map((property) => `--property=${property}`);
    const flags = [`--unit=${this.#name}`, '--remain-after-exit', '--collect', '--no-block'];
    await run('systemd-run', [...flags, ...properties, '/bin/true']);
  }
}
