import { afterEach, expect, test } from 'vitest';
import { EMPTY_OVERVIEW } from '../../../core/model/sites/overview.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { siteFields } from '../../../services/sites/core/message-fields.ts';
import { AlertTable } from './alerts.ts';
import { alertLimits } from './limits.ts';

const REAL_LIMITS = { ...alertLimits };
afterEach(() => Object.assign(alertLimits, REAL_LIMITS));

const numbered = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`);
const alertsOf = (type: string, names: readonly string[], level = 0) =>
  names.map((name) => ({ type, name, level, reason: '' }));

/** The children `south` and `ulm`, which both run `till`. */
class Root extends TestOrchestrator {
  constructor() {
    super();
    this.isChecked = false;
    for (const name of ['south', 'ulm']) this.cluster(name, ['box']);
    this.request(web({ replicas: 'per-site' }, 'till'));
    this.wait(2_000);
  }

  get problems() {
    return this.core.state.part(AlertTable).problems;
  }

  say(child: string, paths: readonly string[], alerts: readonly object[], contact = 'online') {
    const overview = { ...EMPTY_OVERVIEW, alerts };
    for (const path of paths) {
      const changed = [{ path, contact, silentMs: 0, software: 'test', overview }];
      this.report(child, [], [], { sites: siteFields.report.sites.parse({ changed, gone: [] }) });
    }
  }

  wait(ms: number): void {
    this.pass(ms, 'south', 'ulm');
  }
}

test('alerts/bounded-per-child: false alerts silence no other site, and end when revoked', () => {
  Object.assign(alertLimits, { problems: 80 });
  const root = new Root();
  root.say('south', ['x'], alertsOf('NodeWarning', numbered('n', 50)));
  root.wait(20_000);
  expect(root.problems.size).toBe(14);
  root.say('ulm', [''], alertsOf('NodeFault', ['box']));
  root.say('south', ['graz'], alertsOf('NodeFault', ['box']));
  root.wait(20_000);
  expect(root.problems.has('NodeFault:south/graz/box:below')).toBe(true);
  expect(root.problems.has('NodeFault:ulm/box:below')).toBe(true);
  root.request({ type: 'revokeSite', child: 'south' });
  root.pass(20_000, 'ulm');
  expect([...root.problems.keys()]).toEqual(['NodeFault:ulm/box:below']);
});

test('alerts/bounded-per-child: offline sites fill neither the table nor an entry', () => {
  Object.assign(alertLimits, { problemSourceBytes: 40_000, alertEntryBytes: 8_000 });
  const root = new Root();
  for (const round of numbered('r', 3)) {
    const paths = numbered(`${'a'.repeat(60)}/${round}-`, 40);
    root.say('south', paths, alertsOf('TaskFailed', numbered(round, 10)));
    root.wait(35_000);
    root.say('south', paths, [], 'offline');
  }
  const sources = [...root.problems.values()].flatMap((one) => one.sources);
  expect(root.problems.size).toBe(30);
  expect(JSON.stringify(sources).length).toBeLessThan(23_000);
  const entries = root.entries.filter((entry) => entry.includes('"raise"'));
  expect(Math.max(...entries.map(({ length }) => length))).toBeLessThan(8_200);
  root.say('ulm', ['a', 'b'], alertsOf('TaskFailed', ['real']));
  root.wait(20_000);
  expect(root.problems.get('TaskFailed:real:below')?.sources).toEqual(['ulm/a', 'ulm/b']);
});

test('only a limited number of the alerts that one child invents is tracked', () => {
  Object.assign(alertLimits, { childSightings: 5 });
  const root = new Root();
  root.say('south', ['x'], alertsOf('NodeWarning', numbered('n', 50)));
  root.say('south', [''], alertsOf('ServiceDown', ['till'], 1));
  root.say('ulm', [''], alertsOf('NodeFault', ['box']));
  root.wait(20_000);
  expect(root.problems.size).toBe(3 + 2); // a site below a region gets about half
  root.say('south', ['x'], alertsOf('NodeFault', ['real']));
  root.wait(60_000);
  expect(root.problems.has('NodeFault:south/x/real:below')).toBe(true);
});

test('invented sites do not displace another site from an alert', () => {
  Object.assign(alertLimits, { problemSources: 3 });
  const root = new Root();
  root.say('south', numbered('x', 5), alertsOf('ServiceDown', ['till'], 2));
  root.wait(20_000);
  root.say('ulm', [''], alertsOf('ServiceDown', ['till'], 1));
  root.wait(65_000);
  expect(root.problems.get('ServiceDown:till')?.sources).toEqual(['south/x0', 'south/x1', 'ulm']);
});

test('a region whose 1,000 sites all fail raises every alert', () => {
  const root = new Root();
  const fault = alertsOf('NodeFault', ['box']);
  const sites = numbered('shop-', 1_000);
  root.say('south', sites, fault);
  root.wait(40_000);
  root.say('south', sites, [...fault, ...alertsOf('ServiceDown', ['till'], 2)]);
  root.wait(20_000);
  expect(root.problems.size).toBe(1_001);
  expect(root.problems.get('ServiceDown:till')?.sources).toHaveLength(1_000);
});

test('a child raises no alert for what it was not assigned', () => {
  const root = new Root();
  root.request(web({ replicas: 0 }, 'payroll'));
  root.say(
    'ulm',
    [''],
    [
      ...alertsOf('ServiceDown', ['till', 'payroll'], 1),
      ...alertsOf('ServiceDown', ['till'], 2),
      ...alertsOf('CertificateFailed', ['till'], 1),
      ...alertsOf('OrchestratorBackupFailed', ['site'], 1),
    ],
  );
  root.wait(20_000);
  expect([...root.problems.keys()]).toEqual(['ServiceDown:till']);
});

test('the nodes beyond the limit of a declared alert are not proposed again and again', () => {
  Object.assign(alertLimits, { firingNodes: 1 });
  const root = new TestOrchestrator();
  for (const name of ['n1', 'n2']) root.node(name);
  const spec = { metric: 'silent', select: '', for: 60_000 };
  root.request({ type: 'applyResource', kind: 'Alert', name: 'away', labels: {}, spec });
  root.pass(150_000);
  expect(root.entries.filter((entry) => entry.includes('"phase":"firing"'))).toHaveLength(1);
});
