/**
 * The process of a replica, with the node in it. It consists of the real drivers, connected as in
 * src/server/orchestrator/orchestrator.ts, src/server/replica/raft-group.ts and
 * src/server/worker/local-node.ts. The network, the disk and the runtime are simulated.
 */

import { MemoryDownlink } from '../../adapters/memory/uplink.ts';
import { must } from '../../core/base/assert.ts';
import { integerBetween, Prng } from '../../core/base/prng.ts';
import type { Leadership } from '../../core/model/messages/leadership.ts';
import type { DownMessage } from '../../core/model/messages/messages.ts';
import { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { isVoter } from '../../core/raft/membership.ts';
import { CombinedDownlink } from '../../drivers/orchestrator/combined-downlink.ts';
import { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { specsFromParent } from '../../drivers/packing/packed-specs.ts';
import { PackingUplink } from '../../drivers/packing/packing-uplink.ts';
import { parentOfLocalNode } from '../../drivers/replica/local-parent.ts';
import { MembershipReconciler } from '../../drivers/replica/membership-reconciler.ts';
import { decodeReport, encodeReport } from '../../drivers/replica/peer-attachment.ts';
import { RaftLog } from '../../drivers/replica/raft-log.ts';
import { RaftMembers } from '../../drivers/replica/raft-members.ts';
import { RequestRouter } from '../../drivers/replica/request-router.ts';
import { SwitchingUplink } from '../../drivers/replica/switching-uplink.ts';
import { sha256 } from '../../drivers/sha256.ts';
import type { Clock } from '../../ports/clock.ts';
import { silentLogger } from '../../ports/logger.ts';
import type { Downlink, Uplink } from '../../ports/uplink.ts';
import type { ProcessLifetime } from '../kernel/machine-clock.ts';
import type { Suspender } from '../kernel/suspender.ts';
import { MemoryRaftStorage } from '../memory/raft-storage.ts';
import { newAgent } from '../node-machine.ts';
import { observedLog } from '../observed-log.ts';
import { simulatedPolicyModule } from '../policy-module.ts';
import { shortStepsOf } from '../short-steps.ts';
import type { GroupReplicaMachine } from './replica-machine.ts';

export class ReplicaProcess extends RaftMembers {
  readonly machine: GroupReplicaMachine;
  readonly lifetime: ProcessLifetime;
  readonly suspender: Suspender;
  readonly log: RaftLog;
  readonly driver: OrchestratorDriver;
  readonly router: RequestRouter;
  readonly reconciler: MembershipReconciler;
  /** The last entry that was delivered to the orchestrator. */
  deliveredIndex = 0;
  readonly #clock: Clock;
  /** The downlink to the node in this process. */
  readonly #localDownlink: MemoryDownlink;
  readonly #localUplink: Uplink;
  /** The uplink of the node in this process, to the replica that serves it. */
  readonly #uplink = new SwitchingUplink();
  #remote: { readonly id: string; readonly uplink: Uplink } | null = null;
  #sessions = 0;

  constructor(machine: GroupReplicaMachine, lifetime: ProcessLifetime, suspender: Suspender) {
    super(machine.self.id, machine.membership);
    this.machine = machine;
    this.lifetime = lifetime;
    this.suspender = suspender;
    const { group, self } = machine;
    const { checkers, knobs } = group;
    const clock = suspender.clock(machine.clock.of(lifetime));
    this.#clock = clock;
    this.#localDownlink = new MemoryDownlink({
      clock,
      schedule: (callback) => void clock.startTimer(0, callback),
    });
    this.#localUplink = this.#localDownlink.uplink(self.name);
    this.log = this.#createLog();
    this.reconciler = new MembershipReconciler(
      {
        clock,
        log: this.log,
        desired: () => this.driver.core.state.replicas.values(),
        prepareVoter: async () => true, // there are no artifacts in this simulation
        hasVoterCertificate: (id) => group.voterCertificates.has(id),
        onEvent: (message, details) => machine.note(`${message} ${JSON.stringify(details)}`),
      },
      self.id,
    );
    this.driver = this.#createDriver(this.#createCore());
    this.router = new RequestRouter(
      { clock, core: this.driver.core, group: this, openStreams: () => 0 },
      knobs.leadership,
    );
    checkers.started(this);
  }

  #createLog(): RaftLog {
    const { machine, suspender } = this;
    const { group, self } = machine;
    const isOnDemand = group.knobs.leadership === 'on-demand';
    const groupChanged = (): void => {
      if (isOnDemand) this.driver.peersConnected(this.connected);
      this.#followGroup();
    };
    return new RaftLog(
      {
        clock: this.#clock,
        random: this.#newRandom(),
        storage: suspender.storage(new MemoryRaftStorage(machine.disk)),
        link: suspender.peerLink(group.peers.link(self.id), () => {
          machine.frames += 1;
        }),
        frames: group.frames,
        attachment: () =>
          isOnDemand ? encodeReport(this.driver.core.peerReport(this.#clock.nowMs())) : null,
        onPeerReport: (name, attachment) => {
          this.driver.peerReported(name, must(decodeReport(attachment), 'a valid report'));
          this.router.peerReported(name);
        },
        hasVoterCertificate: (peer) => group.voterCertificates.has(peer),
        onMembershipChanged: (membership) => {
          machine.note(
            `members ${membership.map(({ id, role }) => (role === 'voter' ? id : `(${id})`)).join(' ')}`,
          );
          this.reconciler.changed();
          groupChanged();
        },
        onConnectionsChanged: groupChanged,
      },
      {
        id: self.id,
        membership: machine.membership,
        leadership: group.knobs.leadership,
        electionTimeoutMinMs: 150,
        electionTimeoutMaxMs: 3_000,
        quietMs: 1_000,
      },
    );
  }

  #createCore(): Orchestrator {
    const { id, name } = this.machine.self;
    const { knobs } = this.machine.group;
    return new Orchestrator({
      name: 'edge',
      epoch: `epoch-of-${id}-${integerBetween(this.#newRandom(), 0, 2 ** 31)}`,
      software: 'simulated',
      random: this.#newRandom(),
      policy: knobs.policy,
      hasPolicyModule: knobs.hasPolicyModule,
      entriesPerSnapshot: knobs.entriesPerSnapshot,
      ...shortStepsOf(knobs.seed),
      hash: sha256,
      leading: knobs.leadership,
      replica: { id, name, url: this.machine.self.url, publicKeyFingerprint: name },
    });
  }

  #createDriver(core: Orchestrator): OrchestratorDriver {
    const { lifetime, machine, suspender } = this;
    const { group, self } = machine;
    const components = {
      clock: this.#clock,
      logger: silentLogger,
      log: observedLog(this.log, {
        restored: (snapshot, index) => group.checkers.restored(this, snapshot, index),
        committed: (entry) => group.checkers.committed(this, entry),
      }),
      downlink: this.#observed(
        new CombinedDownlink([
          this.#localDownlink,
          suspender.downlink(group.network.downlink(self.id, lifetime)),
        ]),
      ),
      parent: group.parent && {
        uplink: new PackingUplink(suspender.uplink(group.parent.uplink(lifetime)), () =>
          specsFromParent(core.state),
        ),
        newSessionId: () => `up-${machine.starts}-${machine.name}-${++this.#sessions}`,
      },
      onStreamRequest: () => undefined,
      onLeadershipChanged: ({ leads, term, leader }: Leadership) => {
        machine.note(leads ? `leads term ${term}` : `term ${term} of ${leader}`);
        this.#followGroup();
      },
      onStateChanged: () => {
        this.#exchangeCertificate();
        this.reconciler.changed();
      },
      group: this.log,
      policyModule:
        group.knobs.hasPolicyModule && simulatedPolicyModule(this.#clock, this.#newRandom()),
      onFailure: (error: Error) => machine.failed(lifetime, error),
    };
    return new OrchestratorDriver(components, core);
  }

  /** Whether children can connect to this replica. */
  get servesChildren(): boolean {
    return this.driver.core.leads || (this.driver.core.isServing && this.isVoter);
  }

  async start(): Promise<void> {
    await this.driver.start();
    const { machine, lifetime } = this;
    if (lifetime.isOver) return;
    const agent = newAgent(machine, lifetime, this.#clock, {
      uplink: this.#uplink,
      newSessionId: () => `${machine.starts}-${machine.name}-${++this.#sessions}`,
    });
    await agent.start();
    this.#followGroup();
  }

  /** Connects the node in this process to the replica that serves it. */
  #followGroup(): void {
    const { machine, lifetime, suspender } = this;
    const { name, group } = machine;
    const parent = parentOfLocalNode(group.knobs.leadership, {
      self: name,
      leads: this.driver.core.leads,
      leader: this.leader,
      group: this,
    });
    if (parent?.id === name) {
      this.#remote = null;
      this.#uplink.switchTo(this.#localUplink, 'its own replica serves it');
    } else if (parent !== null) {
      if (this.#remote?.id !== parent.id) {
        const { uplink } = group.uplinkOf(machine, [parent.url], lifetime, suspender);
        this.#remote = { id: parent.id, uplink };
      }
      this.#uplink.switchTo(this.#remote.uplink, `${parent.name} serves it`);
    }
    this.#exchangeCertificate();
    this.router.groupChanged();
    this.reconciler.changed();
  }

  /** As in ReplicaMaintenance, a replica gives up its certificate only if a voter confirms it. */
  #exchangeCertificate(): void {
    const { group, self } = this.machine;
    const isCertified = ({ driver, membership }: ReplicaProcess) =>
      isVoter(membership, self.id) || driver.core.state.replicas.get(self.id)?.role === 'voter';
    const voters = this.otherVoters.flatMap(
      ({ id }) => group.replicas.find((one) => one.self.id === id)?.process ?? [],
    );
    if (isCertified(this)) group.voterCertificates.add(self.id);
    else if (!voters.every(isCertified)) group.voterCertificates.delete(self.id);
  }

  #observed(downlink: Downlink): Downlink {
    return {
      open: (listener) => downlink.open(listener),
      send: (child: string, message: DownMessage) => {
        if (message.type === 'desired')
          this.machine.group.checkers.desiredSent(this, child, message);
        downlink.send(child, message);
      },
      disconnect: (child) => downlink.disconnect(child),
      close: () => downlink.close(),
    };
  }

  #newRandom(): Prng {
    return new Prng(integerBetween(this.machine.group.random, 0, 2 ** 31));
  }
}
