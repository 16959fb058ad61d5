import { beforeEach, describe, expect, test } from 'vitest';
import { validate } from '../../../core/model/validation.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { AlertTable } from './alerts.ts';
import { alertKind } from './kind.ts';
import { alertLimits } from './limits.ts';
import { type AlertSpec, type AlertView, alertSchema, alertSpecSchema } from './schema.ts';

const MINUTE = 60_000;
const READABLE = {
  seal: (text: string) => `sealed ${text}`,
  open: (text: string) => text,
  digest: (text: string) => `#${text}`,
};

let site: TestOrchestrator;
const webhookCalls = () => site.featureEffects.filter((effect) => effect.type === 'callWebhook');
beforeEach(() => {
  site = new TestOrchestrator();
  site.node('n1', { site: 'hq' });
  site.node('n2', { site: 'hq' });
  site.node('n3', { site: 'lab' });
});

function apply(spec: object, name = 'busy') {
  const parsed: AlertSpec = alertSpecSchema.parse(spec);
  const sealed = alertKind.seal?.({ name, labels: {}, spec: parsed }, READABLE);
  return site.request(alertKind.applyRequest(sealed ?? expect.fail('sealed')));
}

/** For so many minutes, the nodes report this use of the CPU. */
function use(minutes: number, cpu: Readonly<Record<string, number>>): void {
  for (let minute = 0; minute < minutes; minute += 1) {
    for (const [name, percent] of Object.entries(cpu))
      site.report(name, [], [], { use: { cpu: percent, memory: 10, disk: 20 } });
    site.pass(MINUTE, ...Object.keys(cpu));
  }
}

function view(name = 'busy'): AlertView {
  const found = alertKind.view(name, site.core.viewContext(site.nowMs));
  return alertKind.viewSchema.parse(found);
}

const firing = (name?: string) => view(name).firing.map((node) => node.name);
const events = () =>
  site.core
    .eventsAfter(0)
    .flatMap(({ level, message, subject }) =>
      subject === 'alert/busy' ? `${level} ${message}` : [],
    );

describe('an alert', () => {
  test('fires once for a node whose mean is above the limit, and is resolved once', () => {
    apply({ metric: 'cpu', above: '90%', for: '3m', select: 'site=hq' });
    use(2, { n1: 99, n2: 50, n3: 99 });
    expect(firing()).toEqual([]);
    use(5, { n1: 95, n2: 50, n3: 99 });
    expect(firing()).toEqual(['n1']);
    use(5, { n1: 87, n2: 50, n3: 99 }); // below the limit, but not clearly
    expect(firing()).toEqual(['n1']);
    use(5, { n1: 80, n2: 50, n3: 99 });
    expect(firing()).toEqual([]);
    expect(events()).toEqual([
      'info created',
      'warning fires for n1 (98%)',
      'info is resolved for n1 (85%)',
    ]);
  });

  test('about silence fires for nodes and clusters that are cut off', () => {
    site.cluster('garching', ['c1']);
    apply({ metric: 'silent', for: '30s' });
    // The silence counts from when their heartbeats were due.
    site.pass(23_000 + 29_000, 'n1', 'n2');
    expect(firing()).toEqual([]);
    site.pass(10_000, 'n1', 'n2');
    expect(firing()).toEqual(['n3', 'garching']);
    site.hello('n3');
    site.pass(10_000, 'n1', 'n2', 'n3');
    expect(firing()).toEqual(['garching']);
    site.request({ type: 'removeChild', child: 'garching' });
    site.pass(5_000, 'n1', 'n2', 'n3');
    expect(firing()).toEqual([]);
  });

  test('keeps firing under a new leader, which has no readings yet', () => {
    apply({ metric: 'cpu', above: '90%', for: '5m' });
    use(6, { n1: 95, n2: 10, n3: 10 });
    expect(firing()).toEqual(['n1']);
    const before = site;
    site = new TestOrchestrator();
    site.step({ type: 'snapshotRestored', snapshot: JSON.stringify(before.core.state), index: 99 });
    site.step({ type: 'leadershipChanged', leadership: { leads: false, term: 2, leader: 'x' } });
    site.step({ type: 'leadershipChanged', leadership: { leads: true, term: 3, leader: 'y' } });
    site.nowMs = before.nowMs;
    for (const name of ['n1', 'n2', 'n3']) site.hello(name);
    use(4, { n1: 95, n2: 95, n3: 10 });
    expect(firing()).toEqual(['n1']);
    use(1, { n1: 10, n2: 95, n3: 10 });
    expect(firing()).toEqual(['n2']);
  });

  test('fires for so many nodes at the most', () => {
    apply({ metric: 'silent', for: '30s' });
    const nodes = Array.from({ length: alertLimits.firingNodes + 5 }, (_, index) => `m${index}`);
    const steps = [
      {
        do: 'change',
        alert: 'busy',
        phase: 'firing',
        nodes: nodes.map((name) => ({ name, value: null })),
      },
    ];
    const data = JSON.stringify({ atMs: 0, command: { type: 'alert', steps } });
    site.step({ type: 'entryCommitted', index: 50, data });
    expect(firing()).toHaveLength(alertLimits.firingNodes);
    expect(events().at(-1)).toBe('warning fires for m0, m1, m2, m3, m4 and 995 more');
  });

  test('that is deleted is forgotten', () => {
    apply({ metric: 'silent', for: '30s' });
    site.pass(60_000, 'n1', 'n2');
    expect(firing()).toEqual(['n3']);
    site.request(alertKind.deleteRequest('busy'));
    expect(site.core.state.part(AlertTable).records.size).toBe(0);
    expect(site.request(alertKind.deleteRequest('busy'))).toMatchObject({
      error: { code: 'not_found' },
    });
  });
});

describe('the webhook of an alert', () => {
  const WEBHOOK = 'https://example.org/hooks/secret';
  const changesIn = (call: number) => {
    const body = JSON.parse(webhookCalls()[call]?.body ?? expect.fail(`call ${call}`));
    return body.changes.map(({ node, state }: Record<string, string>) => `${node} ${state}`);
  };
  const answer = (problem: string | null) => {
    const { alert, upTo } = webhookCalls().at(-1) ?? expect.fail('a call');
    site.step({ type: 'webhookAnswered', alert, upTo, problem });
  };

  beforeEach(() => {
    apply({ metric: 'silent', for: '30s', webhook: WEBHOOK });
    site.pass(60_000, 'n1', 'n2');
  });

  test('gets each change, one message after the other', () => {
    expect(webhookCalls()).toHaveLength(1);
    expect(webhookCalls()[0]?.to).toBe(`sealed ${WEBHOOK}`);
    expect(JSON.parse(webhookCalls()[0]?.body ?? '')).toEqual({
      text: 'busy (silent for 30s) fires for n3',
      alert: 'busy',
      orchestrator: 'site',
      changes: [{ node: 'n3', state: 'firing', value: null, atMs: expect.any(Number) }],
    });
    site.hello('n3');
    site.pass(60_000, 'n1', 'n3');
    expect(webhookCalls()).toHaveLength(1);
    answer(null);
    expect(changesIn(1)).toEqual(['n3 resolved', 'n2 firing']);
    answer(null);
    site.pass(60_000, 'n1', 'n3');
    expect(webhookCalls()).toHaveLength(2);
    expect(view().undelivered).toBe(0);
  });

  test('gets a message again until it accepts it, after growing pauses', () => {
    const callsIn = (ms: number) => {
      const before = webhookCalls().length;
      for (let passed = 0; passed < ms; passed += 500) {
        const calls = webhookCalls().length;
        site.pass(500, 'n1', 'n2');
        if (webhookCalls().length > calls) answer('status 503');
      }
      return webhookCalls().length - before;
    };
    answer('status 503');
    expect([callsIn(MINUTE), callsIn(60 * MINUTE), callsIn(60 * MINUTE)]).toEqual([3, 9, 6]);
    expect(view().undelivered).toBe(1);
    expect(events().filter((event) => event.includes('status 503'))).toHaveLength(1);
    site.pass(10 * MINUTE, 'n1', 'n2');
    answer(null);
    expect(view().undelivered).toBe(0);
  });

  test('gets a message from the next leader if the last one did not hear an answer', () => {
    site.step({ type: 'leadershipChanged', leadership: { leads: false, term: 2, leader: 'x' } });
    const snapshot = JSON.stringify(site.core.state);
    site = new TestOrchestrator();
    site.step({ type: 'snapshotRestored', snapshot, index: 99 });
    site.pass(500);
    expect(changesIn(0)).toEqual(['n3 firing']);
  });

  test('is hidden, and an alert with the same one is unchanged', () => {
    expect(view().spec).toEqual({
      metric: 'silent',
      for: '30s',
      webhook: 'https://example.org/...',
    });
    expect(JSON.stringify(view())).not.toContain('secret');
    expect(apply({ metric: 'silent', for: '30s', webhook: WEBHOOK })).toMatchObject({
      value: { effect: 'unchanged' },
    });
    const other = { metric: 'silent', for: '30s', webhook: 'https://example.org/other' };
    expect(apply(other)).toMatchObject({ value: { effect: 'changed' } });
    expect(apply({ metric: 'silent', for: '30s' })).toMatchObject({ value: { effect: 'changed' } });
    expect(view().undelivered).toBe(0);
  });
});

test.each([
  [{ metric: 'cpu', above: '90%' }, null],
  [{ metric: 'cpu', above: 90 }, null],
  [{ metric: 'silent', webhook: 'http://[::1]:8080', allowLocal: true }, null],
  [{ metric: 'silent', webhook: 'https://user:word@example.org?token=1' }, null],
  [{ metric: 'health', webhook: 'http://am:9093/api/v2/alerts', format: 'alertmanager' }, null],
  [{ metric: 'health' }, 'spec.webhook: is missing'],
  [{ metric: 'health', webhook: 'https://example.org', for: '1m' }, 'spec.for: does not apply'],
  [{ metric: 'load', above: '90%' }, 'spec.metric'],
  [{ metric: 'cpu' }, 'spec.above: is missing'],
  [{ metric: 'cpu', above: '0.9' }, 'spec.above: "0.9" is not a percentage such as 90%'],
  [{ metric: 'cpu', above: '100%' }, 'spec.above'],
  [{ metric: 'silent', above: '90%' }, 'spec.above: applies only to'],
  [{ metric: 'silent', for: '2d' }, 'spec.for'],
  [{ metric: 'silent', select: 'site in hq' }, 'spec.select: "site in hq" at character 1'],
  [{ metric: 'silent', webhook: 'ftp://example.org' }, 'spec.webhook: expected an address'],
  [{ metric: 'silent', webhook: 'http://127.0.0.1\\@example.org/a' }, 'spec.webhook: expected'],
  [{ metric: 'silent', webhook: 'https://example.org/...' }, 'spec.webhook: is incomplete'],
  ...[
    ...['127.0.0.2', '2130706433', '0.0.0.0', '169.254.0.7', 'localhost.', 'a.LOCALHOST'],
    ...['[::1]', '[::]', '[febf::1]', '[::ffff:127.0.0.1]', '[::ffff:a9fe:7]'],
  ].map((host): [object, string] => [
    { metric: 'silent', webhook: `http://${host}:9093/a` },
    'spec.webhook: is a loopback or link-local address',
  ]),
  ...['192.168.1.2', '[fd00::1]', '[::ffff:10.0.0.1]', 'notlocalhost'].map(
    (host): [object, null] => [{ metric: 'silent', webhook: `http://${host}/` }, null],
  ),
  [{ metric: 'silent', webhook: 'http://127.0.0.1/', allowLocal: true }, null],
  [{ metric: 'silent', allowLocal: true }, 'spec.webhook: is missing'],
])('a manifest with %j', (spec, problem) => {
  const manifest = {
    apiVersion: 'tendril/v1',
    kind: 'Alert',
    metadata: { name: 'busy' },
    spec,
  };
  const outcome = validate(alertSchema, manifest);
  const [first] = outcome.ok ? [] : outcome.error;
  if (problem === null) expect(outcome.ok).toBe(true);
  else expect(`${first?.field}: ${first?.message}`).toContain(problem);
});

test('a webhook that 0.1.0 has stored reaches local addresses until it is applied again', () => {
  const written = { metric: 'silent', for: '30s', webhook: 'https://example.org' };
  const declaration = { name: 'busy', labels: {}, spec: alertSpecSchema.parse(written) };
  const sealed = alertKind.seal?.(declaration, READABLE) ?? expect.fail('sealed');
  const { allowLocal: _, ...spec } = sealed.spec;
  const callAfterSilence = (name: string, ...reporting: string[]) => {
    site.pass(MINUTE, ...reporting);
    return webhookCalls().findLast(({ alert }) => alert === name);
  };
  site.request(alertKind.applyRequest({ ...sealed, spec }));
  expect(callAfterSilence('busy', 'n1', 'n2')).toMatchObject({ allowsLocal: true });
  expect(view().spec).toEqual({ ...written, allowLocal: true });
  expect(alertKind.preview?.(sealed, site.core.viewContext(site.nowMs))).toEqual(written);
  expect(apply({ ...written, allowLocal: true })).toMatchObject({ value: { effect: 'unchanged' } });
  expect(apply(written)).toMatchObject({ value: { effect: 'changed' } });
  expect(view().spec).toEqual(written);
  apply(written, 'other');
  expect(callAfterSilence('other', 'n1', 'n2')).toMatchObject({ allowsLocal: false });
});
