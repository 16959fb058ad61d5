/**
 * Idle nodes of an orchestrator, many in one process. Each joins with a key of its own and has a
 * real session over MQTT and TLS. It has the child's side of the protocol, and no runtimes.
 */
import { MqttUplink } from '../../src/adapters/mqtt/uplink.ts';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { makeKey } from '../../src/adapters/tls/certificate-request.ts';
import { type ChildIdentity, dialOptions } from '../../src/adapters/tls/dial.ts';
import { joinParent } from '../../src/adapters/tls/join-client.ts';
import { Addresses } from '../../src/core/base/addresses.ts';
import { Prng } from '../../src/core/base/prng.ts';
import { summaryOfNode } from '../../src/core/capacity/summaries.ts';
import type { DesiredMessage } from '../../src/core/model/messages/messages.ts';
import { type ChildStatus, UplinkSession } from '../../src/core/uplink/uplink-session.ts';

const CAPACITY = { cpuMilli: 4_000, memoryBytes: 4 * 2 ** 30, diskBytes: 32 * 2 ** 30 };

export async function joinIdleNode(
  name: string,
  token: string,
  url: string,
): Promise<ChildIdentity> {
  const keyPem = await makeKey();
  const joined = await joinParent({ url, token, name, kind: 'node', keyPem, clock: systemClock });
  return { ...joined, keyPem };
}

/** Resolves with its link when the orchestrator has answered its hello. */
export async function connectIdleNode(
  name: string,
  url: string,
  identity: ChildIdentity,
): Promise<MqttUplink> {
  const uplink = new MqttUplink(
    { clock: systemClock, warn: (problem) => process.stderr.write(`${name}: ${problem}\n`) },
    {
      addresses: new Addresses({ configured: url, random: new Prng(1) }),
      name,
      tls: () => dialOptions(identity),
    },
  );
  await new IdleNode(name, uplink).connect();
  return uplink;
}

class IdleNode {
  readonly #uplink: MqttUplink;
  readonly #session = new UplinkSession('node', 'bench');
  #status: ChildStatus;
  #sessions = 0;
  #cancelTimer = (): void => undefined;

  constructor(name: string, uplink: MqttUplink) {
    this.#uplink = uplink;
    const summary = summaryOfNode({
      name,
      total: CAPACITY,
      free: CAPACITY,
      load: 0.05,
      architecture: 'arm64',
      runtimes: ['process'],
      labels: {},
    });
    this.#status = { epoch: '', version: 0, summary, instances: new Map() };
  }

  /** Resolves with the first answer of the orchestrator. */
  connect(): Promise<void> {
    return new Promise((resolve) => {
      this.#uplink.open({
        opened: () => {
          this.#sessions += 1;
          const session = `session-${this.#sessions}`;
          this.#uplink.send(this.#session.linkOpened(session, this.#status, Date.now()));
        },
        received: (message) => {
          if (message.type === 'desired') this.#desiredReceived(message);
          resolve();
        },
        closed: () => {
          this.#cancelTimer();
          this.#session.linkClosed();
        },
      });
    });
  }

  #desiredReceived(message: DesiredMessage): void {
    const received = this.#session.desiredReceived(message);
    if (received.kind === 'desired') {
      const { epoch, version } = received.update;
      this.#status = { ...this.#status, epoch, version };
    }
    this.#report();
  }

  #report(): void {
    const report = this.#session.report(this.#status, Date.now());
    if (report) this.#uplink.send(report);
    this.#cancelTimer();
    const dueMs = this.#session.nextHeartbeatMs() - Date.now();
    this.#cancelTimer = systemClock.startTimer(dueMs, () => this.#report());
  }
}
