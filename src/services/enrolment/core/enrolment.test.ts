import { beforeEach, describe, expect, test } from 'vitest';
import { remove } from '../../../core/orchestrator/testing/access.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { decideEnrolment } from './decide.ts';
import { enrolmentLimits } from './limits.ts';
import { shortenMachineId } from './schema.ts';
import { EnrolmentTable, enrolmentQueries } from './state.ts';
import { WaitingList } from './waiting-list.ts';

const [BOX, RIVAL, THIRD] = ['a'.repeat(64), 'b'.repeat(64), 'c'.repeat(64)];
const serial = 'sn-1';
let root: TestOrchestrator;

const declare = (name: string, spec: object = { enrol: { serial, until: '2027-01-31' } }) =>
  root.request({ type: 'applyResource', kind: 'Site', name, labels: {}, spec });
const decide = (machine: string, nowMs = root.nowMs) =>
  decideEnrolment(root.core.state, { machine, serial }, nowMs).do;
const claim = (machine: string) => root.request({ type: 'claimSerial', machine, serial });
const approve = (machine: string, name: string, role: 'cluster' | 'worker' = 'cluster') =>
  root.request({ type: 'approveMachine', machine, name, role })?.ok;
const join = (machine: string, name = 'ulm') =>
  root.request({
    type: 'registerChild',
    name,
    kind: 'cluster',
    publicKeyFingerprint: machine,
    tokenId: shortenMachineId(machine),
    secretHash: machine,
  })?.ok;
const contested = () => enrolmentQueries.contestedSites?.(root.core.state).map(({ name }) => name);

beforeEach(() => {
  root = new TestOrchestrator();
  root.nowMs = Date.parse('2027-01-01');
  declare('ulm');
});

describe('enrolment/serial-works-once', () => {
  test('of two claims in the log, the first wins and the second raises an alert', () => {
    for (const machine of [BOX, BOX]) claim(machine);
    expect(contested()).toEqual([]);
    claim(RIVAL);
    expect([BOX, RIVAL, THIRD].map((one) => decide(one))).toEqual(['join', 'wait', 'wait']);
    expect([join(RIVAL), join(BOX, 'graz'), join(BOX)]).toEqual([false, false, true]);
    expect(contested()).toEqual(['ulm']);
    declare('ulm', {});
    expect(contested()).toEqual([]);
  });

  test('a thief cannot enrol again after a revocation, a removal and a snapshot', () => {
    claim(BOX);
    join(BOX);
    root.request({ type: 'revokeSite', child: 'ulm' });
    root.request({ type: 'removeChild', child: 'ulm' });
    const table = root.core.state.part(EnrolmentTable);
    table.restore(JSON.parse(JSON.stringify(table)));
    declare('ulm', { enrol: { serial, until: '2027-02-28' } });
    expect([decide(BOX), decide(RIVAL)]).toEqual(['wait', 'contest']);
    root.request(remove('Site', 'ulm'));
    root.nowMs += 1_000;
    declare('ulm');
    expect(decide(RIVAL)).toBe('claim');
  });

  test('a site that has joined with a token cannot be claimed', () => {
    root.cluster('ulm', ['ulm']);
    expect(decide(BOX)).toBe('contest');
    for (const type of ['revokeSite', 'removeChild'] as const) root.request({ type, child: 'ulm' });
    expect(decide(BOX)).toBe('contest');
  });

  test('a claim expires after minutes, and only its machine renews it', () => {
    claim(BOX);
    root.nowMs += 6 * 60_000;
    expect([join(BOX), decide(RIVAL), decide(BOX)]).toEqual([false, 'contest', 'claim']);
    claim(BOX);
    expect(join(BOX)).toBe(true);
  });

  test('a claim that cannot be approved is not repeated', () => {
    declare('ulm', {});
    declare(root.core.state.name);
    expect(decide(BOX)).toBe('claim');
    claim(BOX);
    expect(decide(BOX)).toBe('wait');
  });

  test('the deadline includes its day, and a boot in 1970 does not revive it', () => {
    root.nowMs = Date.parse('2027-02-01');
    declare('graz', {});
    expect([root.nowMs - 1, root.nowMs, 0].map((ms) => decide(BOX, ms))).toEqual([
      'claim',
      'wait',
      'wait',
    ]);
  });

  test('two Sites cannot have one serial number', () => {
    expect(declare('graz')).toMatchObject({ error: { code: 'conflict' } });
  });
});

test("an operator's approval overrides a claim, but not a member", () => {
  claim(RIVAL);
  expect(approve(BOX, 'ulm', 'worker')).toBe(false);
  expect([approve(BOX, 'ulm'), approve(BOX, 'ulm'), approve(BOX, 'graz')]).toEqual([
    true,
    true,
    false,
  ]);
  expect([join(RIVAL), join(BOX), approve(THIRD, 'ulm')]).toEqual([false, true, false]);
  root.request({ type: 'revokeSite', child: 'ulm' });
  expect([approve(THIRD, 'ulm'), join(BOX), join(THIRD)]).toEqual([true, false, true]);
});

test('the oldest referral gives way at the limit', () => {
  const referral = { name: 'n', kind: 'node', parent: { url: '', caFingerprint: '' } } as const;
  for (let index = 0; index <= enrolmentLimits.referrals; index++)
    root.request({ type: 'referMachine', machine: String(index), referral });
  expect([decide('0'), decide('1')]).toEqual(['claim', 'join']);
});

test('the list is bounded, and drops a machine that is silent or whose token is revoked', () => {
  const tokens = new Set(['a', 'b', 'c', 'd', 'e']);
  const list = new WaitingList((id) => tokens.has(id));
  const facts = { hostname: 'box', macAddresses: [], address: '', sinceMs: 0, reason: '' };
  for (const tokenId of tokens)
    for (let index = 0; index < 300; index++)
      list.add({ ...facts, id: tokenId + index, tokenId }, 0);
  expect(list.view(0).items).toHaveLength(enrolmentLimits.waitingMachines);
  tokens.delete('a');
  expect(list.view(0).items).toHaveLength(3 * enrolmentLimits.waitingMachinesPerToken);
  list.add({ ...facts, id: 'b0', tokenId: 'b' }, 100_000);
  list.add({ ...facts, id: 'shop', tokenId: 'b', address: '192.0.2.1' }, 100_000);
  expect(list.view(121_000)).toMatchObject({
    items: [{ id: 'b0' }, { id: 'shop' }],
    overflowingTokens: ['b'],
  });
});
