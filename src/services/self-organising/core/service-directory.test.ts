import { expect, test } from 'vitest';
import { gridOf, mergeGrids } from '../../../core/capacity/grid.ts';
import type { Endpoint, InstanceReport } from '../../../core/model/messages/messages.ts';
import type { Position } from '../../../core/model/spec/service.ts';
import {
  reportOf,
  summary,
  TestOrchestrator,
  web,
} from '../../../core/orchestrator/testing/site.ts';
import {
  organised,
  running as runningOrganised,
} from '../../../core/orchestrator/testing/users.ts';

const MUNICH = { latitude: 48.14, longitude: 11.58 };
const POTSDAM = { latitude: 52.39, longitude: 13.06 };
const PORTS = [{ name: 'metrics', protocol: 'udp' }, { name: 'http' }];
const ENDPOINTS: readonly Endpoint[] = [
  { name: 'metrics', address: '198.51.100.1', port: 9100 },
  { name: 'http', address: '198.51.100.1', port: 31_000 },
];

function running(id: string, changes: Partial<InstanceReport> = {}): InstanceReport {
  return { ...reportOf(id, 'RUNNING'), endpoints: [...ENDPOINTS], ...changes };
}

/** The node says hello again, with a position. */
function destination(site: TestOrchestrator, node: string, position: Position): void {
  const known = summary(node);
  const groups = known.groups.map((group) => ({ ...group, position }));
  site.step({
    type: 'childMessageReceived',
    child: node,
    message: {
      type: 'hello',
      protocol: 1,
      session: `${node}-placed`,
      kind: 'node',
      software: 'test',
      epoch: 'e1',
      version: 0,
      summary: { ...known, groups },
      instances: [],
    },
  });
}

test('it has the ready instances, with their ports and positions', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.node('n2');
  destination(site, 'n1', MUNICH);
  site.request(web({ ports: PORTS }));
  const [first = ''] = site.on('n1');
  const [second = ''] = site.on('n2');
  expect(site.core.directoryOf('web', site.nowMs)?.destinations).toEqual([]);
  site.report('n1', [running(first)]);
  site.report('n2', [running(second, { ready: false })]);
  expect(site.core.directoryOf('web', site.nowMs)).toEqual({
    service: 'web',
    destinations: [
      {
        instance: first,
        address: '198.51.100.1',
        port: 31_000,
        ports: [
          { name: 'metrics', protocol: 'udp', port: 9100 },
          { name: 'http', protocol: 'tcp', port: 31_000 },
        ],
        position: MUNICH,
      },
    ],
    moves: [],
    measured: [],
    startsOnDemand: false,
  });
  expect(site.core.directoryOf('db', site.nowMs)).toBeNull();
});

test.each([
  ['network', [{ name: 'http', protocol: 'tcp', port: 31_000 }]],
  ['services', undefined],
] as const)('it has only ports that users reach: %s', (reach, ports) => {
  const site = new TestOrchestrator();
  site.node('n1');
  const metrics = { name: 'metrics', reach: 'node' };
  site.request(web({ replicas: 1, ports: [metrics, { name: 'http', reach }] }));
  const [id = ''] = site.on('n1');
  site.report('n1', [running(id)]);
  expect(site.core.directoryOf('web', site.nowMs)?.destinations[0]?.ports).toEqual(ports);
});

test('in a cluster it has the services of the parent, after its own', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const request = web({ ports: [{}] });
  if (request.type !== 'applyService') throw new Error('it applies a service');
  const { spec } = request;
  site.fromParent({ id: 'web-7', service: 'web', spec });
  const [copy = ''] = site.on('n1');
  site.report('n1', [running(copy)]);
  const addresses = () =>
    site.core.directoryOf('web', site.nowMs)?.destinations.map(({ instance }) => instance);
  expect(addresses()).toEqual([copy]);
  site.request({ ...request, spec: { ...spec, replicas: 1 } });
  expect(addresses()).toEqual([]);
});

test('a round trip that a cluster has measured counts for its copy that is nearest to the user', () => {
  const site = new TestOrchestrator({ positionOf: () => POTSDAM });
  site.cluster('germany', ['n1', 'n2']);
  site.request(organised({}, { distance: 'measured' }));
  const use = { cpu: 5, memory: 5, disk: 5 };
  const grids = [MUNICH, POTSDAM].map((position, at) =>
    gridOf({ position, address: `198.51.100.${at}`, port: 8080, use }),
  );
  const users = [{ network: '203.0.113.0/24', users: 1, latencyMs: 50 }];
  site.report('germany', [
    runningOrganised('web-1', { users, copies: 2, grid: mergeGrids(grids) }),
  ]);
  const { destinations = [], measured = [] } = site.core.directoryOf('web', site.nowMs) ?? {};
  expect(measured.map(({ destination: at }) => destinations[at]?.position)).toEqual([POTSDAM]);
});

test('a new leader says that it has not heard all nodes', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web());
  const lead = (leads: boolean) =>
    site.step({ type: 'leadershipChanged', leadership: { leads, term: 2, leader: null } });
  expect(site.core.directoryOf('web', site.nowMs)?.isIncomplete).toBeUndefined();
  lead(false);
  lead(true);
  expect(site.core.directoryOf('web', site.nowMs)?.isIncomplete).toBe(true);
  site.hello('n1');
  expect(site.core.directoryOf('web', site.nowMs)?.isIncomplete).toBeUndefined();
});

test('a question starts the first instance of a service that has ended for lack of users', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const ports = [{ hostPort: 8080 }];
  const wake = () => site.request({ type: 'wakeService', name: 'web', near: MUNICH });
  site.request(web({ replicas: 0, ports, selfOrganising: { min: 0, max: 2 } }));
  expect(site.core.directoryOf('web', site.nowMs)?.startsOnDemand).toBe(true);
  expect(wake()).toEqual({ ok: true, value: { effect: 'changed', name: 'web' } });
  const [first = ''] = site.on('n1');
  expect(site.core.directoryOf('web', site.nowMs)?.startsOnDemand).toBe(true);
  site.report('n1', [running(first)]);
  expect(site.core.directoryOf('web', site.nowMs)?.startsOnDemand).toBe(false);
  expect(wake()).toEqual({ ok: true, value: { effect: 'unchanged', name: 'web' } });

  site.request(web({ replicas: 0, ports }));
  expect(site.core.directoryOf('web', site.nowMs)?.startsOnDemand).toBe(false);
  expect(wake()).toEqual({ ok: true, value: { effect: 'unchanged', name: 'web' } });
});
