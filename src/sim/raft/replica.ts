/**
 * A simulated machine with one replica of a log. It runs the real driver
 * (drivers/replica/raft-log.ts).
 */

import { integerBetween, Prng } from '../../core/base/prng.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { RaftInit } from '../../core/raft/contract.ts';
import { RaftLog } from '../../drivers/replica/raft-log.ts';
import type { RaftLogComponents } from '../../drivers/replica/raft-log-components.ts';
import type { LogListener } from '../../ports/log.ts';
import type { PeerLink } from '../../ports/peer-link.ts';
import { Machine, type MachineComponents } from '../kernel/machine.ts';
import type { ProcessLifetime } from '../kernel/machine-clock.ts';
import type { Suspender } from '../kernel/suspender.ts';
import type { PeerNetwork } from '../memory/peer-link.ts';
import { MemoryRaftStorage } from '../memory/raft-storage.ts';

export interface LogReplicaComponents extends MachineComponents {
  readonly network: PeerNetwork;
  readonly frames: RaftLogComponents['frames'];
  /** Creates the listener of the log for a new process. */
  readonly serve: (replica: LogReplicaMachine, log: RaftLog) => LogListener;
}

/** The pause until a supervisor restarts the process. */
const RESTART_MS = 1_000;
/** The report that it sends with its votes. */
const LOAD = Uint8Array.of(1);

export class LogReplicaMachine extends Machine {
  log: RaftLog | null = null;
  /** The number of frames that it has sent. */
  frames = 0;
  protected override readonly tearRate = 1;
  protected override readonly components: LogReplicaComponents;
  readonly #init: RaftInit;

  constructor(components: LogReplicaComponents, init: RaftInit) {
    super(init.id, components);
    this.components = components;
    this.#init = init;
  }

  /** A process ends if its disk is full, and does not start if its disk is damaged. */
  override failed(lifetime: ProcessLifetime, error: unknown): void {
    if (lifetime.isOver) return;
    const code = error instanceof CodedError ? error.code : null;
    if (code === 'disk_full') {
      this.kill();
      this.components.world.startTimer(RESTART_MS, () => this.start());
    } else if (code === 'data_dir_corrupt') {
      this.isLost = true;
      this.note('does not start, because its disk is damaged');
      this.kill();
    } else this.components.fail(error);
  }

  protected async run(lifetime: ProcessLifetime, suspender: Suspender): Promise<void> {
    const { clock, network, frames, random, serve } = this.components;
    const log = new RaftLog(
      {
        clock: suspender.clock(clock.of(lifetime)),
        random: new Prng(integerBetween(random, 0, 2 ** 31)),
        storage: suspender.storage(new MemoryRaftStorage(this.disk)),
        link: this.#observed(network.link(this.name), suspender),
        frames,
        attachment: () => (this.#init.leadership === 'standing' ? null : LOAD),
        hasVoterCertificate: () => true,
        onMembershipChanged: (membership) =>
          this.note(`members ${membership.map(({ id, role }) => `${id} ${role}`).join(', ')}`),
      },
      this.#init,
    );
    this.log = log;
    const listener = serve(this, log);
    await log.open({ ...listener, failed: (error) => this.failed(lifetime, error) });
  }

  protected ended(isPowerCut: boolean): void {
    this.log = null;
    this.components.network.crash(this.name, { isPowerCut });
  }

  #observed(link: PeerLink, suspender: Suspender): PeerLink {
    return {
      ...suspender.peerLink(link, () => {
        this.frames += 1;
      }),
      refuse: (peer) => {
        this.components.fail(new Error(`${this.name} refuses a frame of ${peer}`));
        link.refuse(peer);
      },
    };
  }
}
