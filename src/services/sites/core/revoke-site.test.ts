import { beforeEach, describe, expect, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import type { TokenRole } from '../../../core/model/token.ts';
import { addRevocation, endKey } from '../../../core/orchestrator/access/revocations.ts';
import type { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { decideEnrolment } from '../../enrolment/core/decide.ts';
import { shortenMachineId } from '../../enrolment/core/schema.ts';
import { listDisarmed } from '../../enrolment/core/state.ts';
import { TestTree } from './testing/tree.ts';

const [ULM, GRAZ, THIEF] = ['a'.repeat(64), 'b'.repeat(64), 'c'.repeat(64)];
let tree: TestTree;
let root: TestOrchestrator;

function createToken(id: string, role: TokenRole, name?: string): void {
  root.nowMs += 1;
  const terms = { secretHash: 'h', expiresAtMs: null, uses: null };
  root.request({ type: 'createToken', id, role, name, ...terms });
}

function join(name: string, key: string, tokenId: string, secretHash = 'h'): string {
  const member = { name, kind: 'cluster', publicKeyFingerprint: key } as const;
  const credentials = { tokenId, secretHash, refusesEndedKey: true } as const;
  const result = root.request({ type: 'registerChild', ...member, ...credentials });
  return result?.ok ? 'joined' : (result?.error.code ?? '');
}

const joinEnrolled = (name: string, machine: string) =>
  join(name, machine, shortenMachineId(machine), machine);
const claim = (machine: string, site: string, tokenId: string) =>
  root.request({ type: 'claimSerial', machine, serial: `sn-${site}`, tokenId });
const approve = (machine: string, name: string, tokenId?: string) =>
  root.request({ type: 'approveMachine', machine, name, role: 'cluster', tokenId });
const revoke = (child: string) => root.request({ type: 'revokeSite', child, coversCard: true });
const decide = (machine: string, tokenId: string) =>
  decideEnrolment(root.core.state, { machine, serial: 'sn-graz', tokenId }, root.nowMs);

beforeEach(() => {
  tree = new TestTree();
  root = tree.root;
  root.nowMs = Date.parse('2027-01-01');
  for (const site of ['ulm', 'graz'])
    tree.declare(site, { enrol: { serial: `sn-${site}`, until: '2027-01-31' } });
  for (const id of ['card', 'other']) createToken(id, 'enrol');
});

test.each([claim, approve])('revoking an enrolment token lists the sites that used it', (admit) => {
  admit(ULM, 'ulm', 'card');
  joinEnrolled('ulm', ULM);
  expect(root.request({ type: 'revokeToken', id: 'card', keep: [] })).toMatchObject({
    value: { revocation: { members: [{ name: 'ulm', token: 'card' }] } },
  });
});

describe('enrolment/stolen-card-claims-nothing', () => {
  test.each([claim, approve])('only the token that the site has used is disarmed', (admit) => {
    admit(ULM, 'ulm', 'card');
    joinEnrolled('ulm', ULM);
    tree.restart(root);
    revoke('ulm');
    expect(tree.site('ulm').exposure?.disarmedTokens).toEqual(['card']);
    expect(decide(GRAZ, 'other').do).toBe('claim');
    expect(decide(GRAZ, 'card')).toEqual({
      do: 'wait',
      reason: expect.stringContaining('node approve bbbbbbbbbbbb --name graz'),
    });
    claim(THIEF, 'graz', 'card');
    approve(GRAZ, 'graz', 'card');
    expect([joinEnrolled('graz', THIEF), joinEnrolled('graz', GRAZ)]).toEqual([
      'token_unknown',
      'joined',
    ]);
    expect(tree.site('ulm').exposure?.joinedAlike).toEqual(['site/graz']);
  });

  test.each([
    [claim, 'token_unknown'],
    [approve, 'joined'],
  ])("an unused claim ends, but an operator's approval stays", (admit, outcome) => {
    claim(ULM, 'ulm', 'card');
    joinEnrolled('ulm', ULM);
    admit(GRAZ, 'graz', 'card');
    revoke('ulm');
    expect(joinEnrolled('graz', GRAZ)).toBe(outcome);
  });

  test('without a record, every token that is older than the site is disarmed', () => {
    approve(ULM, 'ulm');
    joinEnrolled('ulm', ULM);
    createToken('later', 'enrol');
    revoke('ulm');
    expect(listDisarmed(root.core.state)).toEqual(['card', 'other']);
    expect(revoke('ulm')).toMatchObject({ value: { effect: 'unchanged' } });
    approve(GRAZ, 'ulm', 'later');
    revoke('ulm');
    expect(listDisarmed(root.core.state)).toContain('later');
  });

  test('a region disarms the token of the root with which its site has enrolled', () => {
    const south = tree.add('south', 'region');
    const parent = { url: '', caFingerprint: '' };
    for (const [machine, name, tokenId] of [
      [ULM, 'bonn', 'card'],
      [GRAZ, 'linz', 'other'],
    ] as const) {
      const referral = { name, kind: 'cluster', parent } as const;
      root.request({ type: 'referMachine', machine, referral, tokenId });
      south.cluster(name, []);
    }
    south.request({ type: 'revokeSite', child: 'bonn', coversCard: true });
    south.request({ type: 'removeChild', child: 'linz' });
    tree.pass(5_000);
    expect(listDisarmed(root.core.state)).toEqual(['card']);
  });
});

test('sites/revoked-opens-nothing: a shared token of an earlier join ends too', () => {
  for (const id of ['first', 'second', 'unrelated']) createToken(id, 'cluster');
  for (const id of ['first', 'second']) join('bonn', 'key', id);
  join('linz', 'linz', 'first');
  revoke('bonn');
  expect(tree.site('bonn').exposure).toMatchObject({
    revokedTokens: ['second', 'first'],
    joinedAlike: ['site/linz'],
  });
  expect(['first', 'unrelated'].map((id) => join('essen', 'essen', id))).toEqual([
    'token_unknown',
    'joined',
  ]);
});

describe('admission/ended-keys-stay-out', () => {
  test.each(['revokeSite', 'removeChild'] as const)('after %s', (type) => {
    createToken('first', 'cluster', 'ulm');
    join('ulm', 'old', 'first');
    root.request({ type, child: 'ulm' });
    for (let id = 0; id < limits.revocations; id++)
      addRevocation(root.core.state, id.toString(16).padStart(16, '0'));
    tree.restart(root);
    root.setClock(0);
    createToken('second', 'cluster', 'ulm');
    createToken('any', 'cluster');
    expect([join('ulm', 'old', 'second'), join('bonn', 'old', 'any')]).toEqual([
      'key_revoked',
      'key_revoked',
    ]);
    expect(join('ulm', 'new', 'second')).toBe('joined');
  });

  test('above the limit, the oldest key is forgotten', () => {
    const { state } = root.core;
    state.endedKeys = Array.from({ length: limits.endedKeys }, (_, id) => ({ id: String(id) }));
    endKey(state, { publicKeyFingerprint: 'last' });
    expect([state.endedKeys.length, state.endedKeys[0]?.id]).toEqual([limits.endedKeys, '1']);
  });
});

test('the entries of release 0.1.0 keep their effect', () => {
  root.cluster('ulm', []);
  root.request({ type: 'revokeSite', child: 'ulm' });
  createToken('again', 'cluster', 'ulm');
  const member = { name: 'ulm', kind: 'cluster', publicKeyFingerprint: 'ulm' } as const;
  root.request({ type: 'registerChild', ...member, tokenId: 'again', secretHash: 'h' });
  expect(root.core.state.children.get('ulm')?.record.publicKeyFingerprint).toBe('ulm');
  expect([root.core.state.revocations, listDisarmed(root.core.state)]).toEqual([[], []]);
});
