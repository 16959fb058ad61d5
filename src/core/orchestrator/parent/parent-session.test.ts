/**
 * orchestrator/sessions-need-serving: which replica of a cluster that leads on demand has the link
 * with the parent.
 */

import { beforeEach, describe, expect, it } from 'vitest';
import type { Leadership } from '../../model/messages/leadership.ts';
import type { DownMessage } from '../../model/messages/messages.ts';
import type { OrchestratorEffect, OrchestratorInput } from '../contract.ts';
import { Orchestrator } from '../orchestrator.ts';
import { type Command, encodeCommand } from '../state/commands.ts';
import { testInit } from '../testing/init.ts';

const leading: Leadership = { leads: true, term: 2, leader: 'a', quiescedLeader: null, votes: [] };
const quiescedUnder = (name: string): Leadership => ({
  leads: false,
  term: 2,
  leader: null,
  quiescedLeader: name,
});
const FOUNDED: readonly Command[] = [
  { type: 'initialise', epoch: 'e', name: 'edge' },
  {
    type: 'foundGroup',
    replica: { id: 'a', name: 'a', url: 'https://a:7443', publicKeyFingerprint: 'a' },
  },
];
const EMPTY_UPDATE: Command = {
  type: 'parentDesired',
  epoch: 'p',
  version: 1,
  all: true,
  set: [],
  unset: [],
};

let core: Orchestrator;
let nowMs: number;
let index: number;
const take = (input: OrchestratorInput): readonly OrchestratorEffect[] => core.step(nowMs, input);
const told = (leadership: Leadership) => take({ type: 'leadershipChanged', leadership });
const commit = (command: Command) =>
  take({
    type: 'entryCommitted',
    index: ++index,
    data: encodeCommand({ atMs: nowMs, command }),
    proposal: undefined,
  });
const desired = (
  session: string,
  from: number,
  to: number,
): Extract<DownMessage, { type: 'desired' }> => ({
  type: 'desired',
  session,
  epoch: 'p',
  from,
  to,
  more: false,
  set: [],
  unset: [],
  heartbeatMs: 1_000,
});
const types = (effects: readonly OrchestratorEffect[]) => effects.map(({ type }) => type);
const afterMs = (passedMs: number) => {
  nowMs += passedMs;
  return take({ type: 'timePassed' });
};

beforeEach(() => {
  nowMs = 100_000;
  index = 0;
  const replica = { id: 'a', name: 'a', url: 'https://a:7443', publicKeyFingerprint: 'a' };
  core = new Orchestrator(testInit({ leading: 'on-demand', replica }));
  for (const command of FOUNDED) commit(command);
  take({ type: 'peersConnected', peers: ['b', 'c'] });
});

/** Replica a has led and has the link; its parent has desiredReceived nothing yet. */
function linked(): void {
  told(leading);
  take({ type: 'uplinkOpened', session: 's1' });
  take({ type: 'uplinkMessageReceived', message: desired('s1', 0, 1) });
  commit(EMPTY_UPDATE);
}

const desiredReceived = (from: number, to: number) =>
  take({ type: 'uplinkMessageReceived', message: desired('s1', from, to) });

describe('the replica that led last', () => {
  beforeEach(() => {
    linked();
    told(quiescedUnder('a'));
  });

  it('keeps the link while the group is paused, and is heard on it', () => {
    expect(core.ownsParentSession).toBe(true);
    expect(core.preferredLeader).toBe(null);
    expect(types(afterMs(1_000))).toContain('sendToParent');
  });

  it('asks for the lead once when the desired state changes, and then proposes all changes in order', () => {
    expect(types(desiredReceived(1, 2))).toEqual(['wantLeadership']);
    expect(types(desiredReceived(2, 3))).toEqual([]);
    const proposals = told({ ...leading, term: 3 }).filter((effect) => effect.type === 'propose');
    expect(proposals.map(({ data }) => JSON.parse(data).command)).toMatchObject([
      { version: 2 },
      { version: 3 },
    ]);
    told(quiescedUnder('a'));
    expect(types(told({ ...leading, term: 4 }))).not.toContain('propose');
  });

  it('has the link no more once another one leads', () => {
    told({ leads: false, term: 3, leader: 'b', quiescedLeader: null });
    expect(core.ownsParentSession).toBe(false);
    expect(desiredReceived(1, 2)).toEqual([]);
    told(quiescedUnder('b'));
    expect(core.ownsParentSession).toBe(false);
  });

  it('proposes nothing that was desiredReceived on a link that is gone: by now it would undo what came after', () => {
    desiredReceived(1, 2);
    told({ leads: false, term: 3, leader: 'b', quiescedLeader: null });
    expect(types(told({ ...leading, term: 4 }))).not.toContain('propose');
    told(quiescedUnder('a'));
    take({ type: 'uplinkOpened', session: 's2' });
    take({ type: 'uplinkMessageReceived', message: desired('s2', 0, 3) });
    take({ type: 'uplinkClosed' });
    expect(types(told({ ...leading, term: 5 }))).not.toContain('propose');
  });

  it('keeps it while it is being elected, and not for long when it is not', () => {
    told({ leads: false, term: 3, leader: null, quiescedLeader: null });
    expect(core.ownsParentSession).toBe(true);
    afterMs(1_000);
    expect(core.ownsParentSession).toBe(true);
    afterMs(1_500);
    expect(core.ownsParentSession).toBe(false);
  });

  it('that has lost it opens it only when it is elected again', () => {
    take({ type: 'uplinkClosed' });
    expect(core.ownsParentSession).toBe(false);
    expect(types(afterMs(500))).toContain('wantLeadership');
    told({ ...leading, term: 3 });
    expect(core.ownsParentSession).toBe(true);
  });
});

it('a leader without the link does not let the group pause: only leaders dial', () => {
  linked();
  expect(types(afterMs(500))).not.toContain('wantLeadership');
  take({ type: 'uplinkClosed' });
  expect(core.ownsParentSession).toBe(true);
  expect(types(afterMs(500))).toContain('wantLeadership');
});

describe('another replica', () => {
  beforeEach(() => {
    commit(EMPTY_UPDATE);
    told({ leads: false, term: 2, leader: 'b', quiescedLeader: null });
    told(quiescedUnder('b'));
  });

  it('leaves it to that one to decide while there is a connection with it', () => {
    expect([core.ownsParentSession, core.preferredLeader]).toEqual([false, 'b']);
    expect(types(afterMs(500))).not.toContain('wantLeadership');
  });

  it('wants to lead when that one is gone: somebody has to have the link', () => {
    take({ type: 'peersConnected', peers: ['c'] });
    expect(core.preferredLeader).toBe(null);
    expect(types(afterMs(500))).toContain('wantLeadership');
  });
});

it('without a parent it makes no difference who led last', () => {
  told({ leads: false, term: 2, leader: 'b', quiescedLeader: null });
  told(quiescedUnder('b'));
  expect(core.preferredLeader).toBe(null);
  take({ type: 'peersConnected', peers: ['c'] });
  expect(types(afterMs(500))).not.toContain('wantLeadership');
});
