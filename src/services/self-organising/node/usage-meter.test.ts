/** The way from the latency probe to the report of an instance, with a real agent. */
import { expect, test } from 'vitest';
import { CodedError } from '../../../core/model/errors.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { testDriver, testRuntime } from '../../../drivers/testing.ts';
import type { UserConnections, WatchedInstance } from '../../../ports/latency-probe.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { MemoryLatencyProbe } from '../../../sim/memory/latency-probe.ts';

const ID = 'web-1';

function service(more: object): Assignment {
  const ports = [{ hostPort: 8080 }, { name: 'voice', protocol: 'udp' }];
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['web'], ports, ...more });
  return { id: ID, service: 'web', spec };
}

const selfOrganising = { max: 3, latency: '20ms' };

/** An agent in virtual time. Its only instance runs as the process `pid`. */
class MeasuredNode {
  readonly clock = new VirtualClock(1_000_000);
  readonly watched: WatchedInstance[] = [];
  users: UserConnections = { connected: [], roundTrips: [] };
  /** Null on a machine that cannot observe datagrams. */
  senders: string[] | null = [];
  pid = 100;
  opened = 0;
  problem: string | null = null;
  readonly driver;

  constructor(assignment: Assignment) {
    const probe = new MemoryLatencyProbe((instance) => {
      if (this.watched.at(-1) !== instance) this.watched.push(instance);
      return this.users;
    });
    this.driver = testDriver([assignment], {
      clock: this.clock,
      runtimes: [
        testRuntime({
          list: async () => [{ id: ID, running: true, exitCode: null, endpoints: [] }],
          listeningProcess: async (_, ports) => ({
            pid: this.pid,
            ports: ports.flatMap(({ hostPort }) => hostPort ?? []),
          }),
        }),
      ],
      loadUserSockets: async () => ({
        findConnections: () => {
          throw new Error('pidfd_getfd: EPERM');
        },
        watchDatagrams: () => {
          if (this.senders === null) throw new Error('opening a packet socket: EPERM');
          return { takeSenders: () => this.senders ?? [], close: () => undefined };
        },
      }),
      openLatencyProbe: async () => {
        this.opened += 1;
        if (this.problem !== null) throw new CodedError('node_unsuitable', this.problem);
        return probe;
      },
    });
  }

  get report() {
    return this.driver.core.reports.get(ID);
  }

  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      this.clock.advance(1_000);
      await new Promise(setImmediate); // the driver has measured then
    }
  }
}

test('the users that the probe sees are in the report of their instance', async () => {
  const node = new MeasuredNode(service({ selfOrganising }));
  const address = '10.0.0.1';
  node.users = { connected: [address], roundTrips: [{ address, latencyMs: 30 }] };
  await node.driver.start();
  await node.pass(3);
  expect(node.report?.usage).toEqual({
    users: [{ network: '10.0.0.0/24', users: 1, latencyMs: 30, isSlow: true }],
    resources: { cpu: 0, memory: 0, disk: 0 },
  });
  node.pid = 200; // it has restarted
  await node.pass(1);
  expect(node.watched).toEqual([
    { id: ID, pid: 100, ports: [8080] },
    { id: ID, pid: 200, ports: [8080] },
  ]);
  expect(node.opened).toBe(1);
  await node.driver.close();
});

test('a machine that cannot measure users says so, and tries again after 30 s', async () => {
  const node = new MeasuredNode(service({ selfOrganising }));
  node.problem = 'not allowed';
  await node.driver.start();
  await node.pass(20);
  expect(node.report?.reason).toMatch(/^users are not measured: .*not allowed/);
  expect(node.opened).toBe(1);
  node.problem = null;
  await node.pass(12);
  expect(node.report?.reason).toBe('');
  await node.driver.close();
});

test('an instance is idle only after its UDP users have left too', async () => {
  const node = new MeasuredNode(service({ selfOrganising: { max: 3, idleAfter: '15s' } }));
  node.senders = ['10.0.0.1'];
  await node.driver.start();
  await node.pass(60);
  expect(node.report?.usage?.isIdle).toBeUndefined();
  node.senders = [];
  await node.pass(22);
  expect(node.report?.usage?.isIdle).toBe(true);
  await node.driver.close();
});

test('an instance whose UDP traffic cannot be measured is never idle, and says why', async () => {
  const node = new MeasuredNode(service({ selfOrganising: { max: 3, idleAfter: '15s' } }));
  node.senders = null;
  await node.driver.start();
  await node.pass(60);
  expect(node.report?.usage?.isIdle).toBeUndefined();
  expect(node.report?.reason).toMatch(/^never stops as idle, because UDP .* EPERM$/);
  await node.driver.close();
});

test('a machine that cannot close connections says so before any user has moved', async () => {
  const node = new MeasuredNode(service({ selfOrganising: { max: 3, handover: 'close' } }));
  await node.driver.start();
  await node.pass(2);
  const problem = 'cannot close the connections of moved users: pidfd_getfd: EPERM';
  expect(node.report?.reason).toBe(problem);
  await node.driver.close();
});

test('without a self-organising service, no probe is opened and no time is measured', async () => {
  const node = new MeasuredNode(service({}));
  await node.driver.start();
  const sleepsUntilMs = node.clock.nextAtMs() ?? 0;
  // The next timer is the check of the node's devices. A measurement would come sooner.
  expect(sleepsUntilMs - node.clock.nowMs()).toBe(5_000);
  await node.pass(120);
  expect(node.opened).toBe(0);
  await node.driver.close();
});
