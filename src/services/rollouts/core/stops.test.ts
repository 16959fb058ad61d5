/** `stop`, `start` and `restart` at a root with two one-box sites. */
import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { desiredSchema, encodeMessage } from '../../../core/model/messages/messages.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { serviceView } from '../../reconcile/core/service-views.ts';

const SITES = ['graz', 'ulm'] as const;
type SiteName = (typeof SITES)[number];
type Verb = 'stop' | 'start' | 'restart';

/** The box follows its orders at once. */
function obey(site: TestOrchestrator, box = 'box'): void {
  const assigned = [...(site.told.get(box)?.values() ?? [])];
  const known = site.core.viewContext(site.nowMs).observations.children.get(box)?.instances;
  const reports = assigned.map(({ id, isStaging, stop }) => {
    if (stop) return reportOf(id, 'STOPPED', `stopped by ${stop.by}`);
    if (isStaging) return { ...reportOf(id, 'SCHEDULED_NODE'), isStaged: true as const };
    return reportOf(id, 'RUNNING');
  });
  const gone = [...(known?.keys() ?? [])].filter((id) => !site.on(box).includes(id));
  site.report(box, reports, gone);
}

function viewOf({ core, nowMs }: TestOrchestrator, key = 'db') {
  return serviceView(must(core.state.services.get(key), key), core.viewContext(nowMs));
}

class Chain {
  readonly root = new TestOrchestrator();
  readonly sites = { graz: new TestOrchestrator(), ulm: new TestOrchestrator() };
  readonly #links = new Map<SiteName, { session: string; up: number; down: number }>();
  readonly #spec: Record<string, unknown>;

  constructor(spec: Record<string, unknown> = { replicas: 'per-site' }) {
    this.#spec = spec;
    for (const name of SITES) {
      this.root.cluster(name, ['box']);
      this.sites[name].node('box');
      this.connect(name);
    }
    this.run(2_000);
    this.apply('v1');
  }

  apply(program: string): void {
    this.root.request(web({ ...this.#spec, command: [program] }, 'db'));
    this.run(40_000);
  }

  connect(name: SiteName): void {
    const [site, session] = [this.sites[name], `${name}-up-${this.root.nowMs}`];
    const down = this.root.saidToChildren.length;
    this.#links.set(name, { session, up: site.saidToParent.length, down });
    site.step({ type: 'uplinkOpened', session });
  }

  disconnect(name: SiteName): void {
    this.#links.delete(name);
    this.root.step({ type: 'childLinkClosed', child: name });
    this.sites[name].step({ type: 'uplinkClosed' });
  }

  /** Sends the request as the user `ada`, to the root or directly to a site. */
  order(verb: Verb, site?: SiteName) {
    const request = { type: `${verb}Service`, name: site ? 'parent:db' : 'db' } as const;
    const result = (site ? this.sites[site] : this.root).request(request, undefined, 'ada');
    this.run(5_000);
    return result;
  }

  run(ms: number): void {
    for (let passed = 0; passed < ms; passed += 500) {
      for (const [child, link] of this.#links) {
        const site = this.sites[child];
        for (; link.up < site.saidToParent.length; link.up++) {
          const message = must(site.saidToParent[link.up], 'a message');
          this.root.step({ type: 'childMessageReceived', child, message });
        }
        for (const sent of this.root.saidToChildren.slice(link.down)) {
          const message = desiredSchema.parse(JSON.parse(encodeMessage(sent)));
          if (sent.session === link.session) site.step({ type: 'uplinkMessageReceived', message });
        }
        link.down = this.root.saidToChildren.length;
      }
      for (const site of Object.values(this.sites)) obey(site);
      for (const one of [this.root, ...Object.values(this.sites)]) one.pass(500);
    }
  }

  /** What each box was told, such as `v1` or `v1 stopped`. */
  get programs(): Record<SiteName, string> {
    const at = (name: SiteName) =>
      [...(this.sites[name].told.get('box')?.values() ?? [])]
        .map(({ spec, stop }) => `${'command' in spec && spec.command}${stop ? ' stopped' : ''}`)
        .join();
    return { graz: at('graz'), ulm: at('ulm') };
  }
}

test('stops/keep-place: a rollout neither waits for a stopped site nor updates its instance', () => {
  const chain = new Chain();
  const { ulm } = chain.sites;
  const instances = ulm.on('box');
  chain.order('stop', 'ulm');
  expect(viewOf(ulm, 'parent:db')).toMatchObject({ phase: 'STOPPED', reason: 'stopped by ada' });
  expect(chain.root.view(must(chain.root.on('ulm')[0], 'an instance'))).toMatchObject({
    state: 'STOPPED',
    reason: 'stopped by ada',
  });
  chain.apply('v2');
  chain.run(400_000); // longer than the deadline of the update
  expect([chain.programs, ulm.on('box')]).toEqual([{ graz: 'v2', ulm: 'v1 stopped' }, instances]);
  expect(chain.root.core.state.services.get('db')?.versions?.at(-1)?.outcome).toBe('worked');
  expect(viewOf(chain.root)).toMatchObject({
    phase: 'RUNNING',
    reason: 'ulm: stopped by ada',
    skipped: { count: 1 },
    stoppedSites: ['ulm'],
  });

  chain.disconnect('ulm');
  chain.order('start', 'ulm');
  chain.run(20_000);
  expect(chain.programs).toEqual({ graz: 'v2', ulm: 'v2' });
  chain.connect('ulm');
  chain.run(5_000);
  expect(viewOf(chain.root)).toMatchObject({ phase: 'RUNNING', reason: '', running: 2 });
});

test('stops/keep-place: an instance of a counted service stays at its site, even offline', () => {
  const chain = new Chain({ replicas: 1 });
  const [name, other] = chain.programs.ulm === '' ? SITES : ([SITES[1], SITES[0]] as const);
  chain.order('stop', name);
  chain.apply('v2');
  chain.disconnect(name);
  chain.run(400_000);
  expect(chain.programs).toEqual({ [name]: 'v1 stopped', [other]: '' });
  expect(viewOf(chain.root)).toMatchObject({ phase: 'STOPPED', failedUpdate: null });
});

test('a stop at the root reaches an offline site when it returns, and defers an update', () => {
  const chain = new Chain();
  chain.disconnect('ulm');
  chain.order('stop');
  expect(chain.programs).toEqual({ graz: 'v1 stopped', ulm: 'v1' });
  expect(viewOf(chain.root)).toMatchObject({
    phase: 'STOPPED',
    reason: 'stopped by ada; offline, and may still run: ulm',
  });
  chain.connect('ulm');
  chain.apply('v2');
  expect(chain.programs).toEqual({ graz: 'v1 stopped', ulm: 'v1 stopped' });
  expect(chain.order('restart')).toMatchObject({ error: { code: 'conflict' } });

  chain.root.request({ type: 'startService', name: 'db' });
  // Otherwise `start --wait` would return before any site has started.
  expect(viewOf(chain.root).phase).not.toBe('STOPPED');
  expect(viewOf(chain.root).skipped).toBeUndefined();
  chain.run(60_000);
  expect(chain.programs).toEqual({ graz: 'v2', ulm: 'v2' });
});

test('stops/local-stop-holds: a start at the root leaves a site stopped', () => {
  const chain = new Chain();
  chain.disconnect('ulm');
  chain.order('stop', 'ulm');
  chain.connect('ulm');
  chain.order('stop');
  chain.order('start');
  expect(chain.programs).toEqual({ graz: 'v1', ulm: 'v1 stopped' });
  const { state } = chain.sites.ulm.core;
  const restored = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), state.hash);
  expect(restored.services.get('parent:db')?.stop?.by).toBe('ada');
});

test('stops/local-stop-holds: a site keeps its stop if the service is deleted and applied again', () => {
  const chain = new Chain({ replicas: 'per-site', volumes: [{ name: 'data', path: 'data' }] });
  chain.order('stop', 'ulm');
  chain.root.request({ type: 'deleteService', name: 'db' });
  chain.run(20_000);
  expect(chain.sites.ulm.core.state.services.size).toBe(0);
  chain.apply('v1');
  expect(chain.programs).toEqual({ graz: 'v1', ulm: 'v1 stopped' });
});

test("stops/site-can-start: a site overrides the root's stop until the next one", () => {
  const chain = new Chain();
  chain.order('stop');
  chain.disconnect('ulm');
  chain.order('start', 'ulm');
  chain.connect('ulm');
  chain.run(5_000);
  expect(chain.programs).toEqual({ graz: 'v1 stopped', ulm: 'v1' });
  expect(viewOf(chain.root)).toMatchObject({ phase: 'RUNNING', reason: 'graz: stopped by ada' });
  chain.order('stop');
  expect(chain.programs.ulm).toBe('v1 stopped');
});

test("an offline site restarts its parent's service, and nothing else changes", () => {
  const chain = new Chain();
  const { graz, ulm } = chain.sites;
  const before = { graz: graz.on('box'), ulm: ulm.on('box') };
  chain.disconnect('ulm');
  expect(chain.order('restart', 'ulm')).toMatchObject({ ok: true });
  chain.run(20_000);
  const restarted = ulm.on('box');
  expect([restarted.length, restarted.includes(before.ulm[0] ?? '')]).toEqual([1, false]);
  chain.connect('ulm');
  chain.run(20_000);
  expect([graz.on('box'), ulm.on('box')]).toEqual([before.graz, restarted]);
  expect(viewOf(chain.root)).toMatchObject({ phase: 'RUNNING', generation: 1, reason: '' });
});

test('a drain moves a stopped instance without starting it', () => {
  const site = new TestOrchestrator();
  site.node('a');
  site.request(web({ replicas: 1 }, 'db'));
  site.converge('a');
  site.node('b');
  site.request({ type: 'stopService', name: 'db' });
  expect(viewOf(site).phase).toBe('STOPPING');
  obey(site, 'a');
  site.request({ type: 'drainChild', child: 'a', draining: true });
  for (const node of ['b', 'a']) obey(site, node);
  expect([site.on('a'), Object.values(site.states())]).toEqual([[], ['STOPPED']]);
});

test('a service is not stopped while a drained instance still runs', () => {
  const chain = new Chain();
  const { ulm } = chain.sites;
  ulm.request({ type: 'drainChild', child: 'box', draining: true, isForced: true });
  ulm.request({ type: 'stopService', name: 'parent:db' });
  expect(viewOf(ulm, 'parent:db').phase).toBe('STOPPING');
  chain.run(20_000);
  expect(viewOf(ulm, 'parent:db').phase).toBe('STOPPED');
});
