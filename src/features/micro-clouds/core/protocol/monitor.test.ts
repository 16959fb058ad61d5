import { expect, test } from 'vitest';
import { chance, Prng, pick } from '../../../../core/base/prng.ts';
import { clusterFormation, LIST } from './constellations.ts';
import { formationProtocol } from './formation.ts';
import { ProtocolMonitor } from './monitor.ts';
import { type Message, type Protocol, projections } from './protocol.ts';
import { nextEvents, openSession } from './session.ts';

/** The first message that does not fit, with the reason. */
function firstMisfit(protocol: Protocol, messages: readonly Message[]): string | null {
  const monitor = new ProtocolMonitor(protocol);
  for (const message of messages) {
    const reason = monitor.check(message);
    if (reason !== null) return `${message}: ${reason}`;
  }
  return null;
}

test.each<[string, readonly Message[]]>([
  [
    'members that join at their own pace',
    [
      'home → cluster: formation',
      'cluster → home: founded',
      'home → n2: formation',
      'n2 → cluster: join',
      'cluster → n2: formation',
      'home → n1: formation',
      'n1 → cluster: join',
      'cluster → n1: formation',
      'cluster → home: complete',
    ],
  ],
  [
    'repeated messages',
    [
      'home → cluster: formation',
      'home → cluster: formation',
      'cluster → home: founded',
      'home → cluster: formation',
      'home → n1: formation',
      'cluster → home: founded',
      'home → n1: formation',
    ],
  ],
  [
    'a timeout, and late messages of members that do not know of it',
    [
      'home → cluster: formation',
      'cluster → home: founded',
      'home → n1: formation',
      'home → cluster: newer',
      'home → n1: newer',
      'n1 → cluster: join',
      'cluster → home: founded',
      'home → n2: newer',
    ],
  ],
  [
    'a participant that goes on before it receives the timeout',
    [
      'home → cluster: formation',
      'cluster → home: founded',
      'home → n1: formation',
      'home → cluster: newer',
      'n1 → cluster: join',
      'cluster → n1: formation',
      'cluster → n1: newer',
    ],
  ],
])('accepts %s', (_name, messages) => {
  expect(firstMisfit(formationProtocol(['n1', 'n2']), messages)).toBeNull();
});

test.each<[string, readonly Message[], string]>([
  [
    'a message that comes before its cause',
    [
      'home → cluster: formation',
      'cluster → home: founded',
      'home → n1: formation',
      'n1 → cluster: join',
      'cluster → n1: formation',
      'cluster → home: complete',
    ],
    'cluster → home: complete: cluster waits for join from n2 or waits for newer from home',
  ],
  [
    'a message of an attempt that its sender has given up',
    ['home → cluster: formation', 'home → cluster: newer', 'home → cluster: formation'],
    'home → cluster: formation: home can send newer to n1 or can send newer to n2',
  ],
  ['a non-participant', ['n9 → cluster: join'], 'n9 → cluster: join: n9 does not take part'],
])('names %s', (_name, messages, misfit) => {
  expect(firstMisfit(formationProtocol(['n1', 'n2']), messages)).toBe(misfit);
});

test('names a message that must not be repeated', () => {
  expect(firstMisfit(LIST, ['user → state: list', 'user → state: list'])).toBe(
    'user → state: list: user waits for result from state',
  );
});

test.each<[string, Protocol]>([
  ['G2', clusterFormation(['pool1', 'pool2'])],
  ['a formation', formationProtocol(['n1', 'n2'])],
])('accepts every order of events that %s allows', (_name, protocol) => {
  const start = openSession(projections(protocol));
  for (let seed = 1; seed <= 50; seed++) {
    const random = new Prng(seed);
    const sent: Message[] = [];
    let events = nextEvents(start);
    while (events.length > 0) {
      // Otherwise, nearly every attempt would be given up at its start.
      const inTime = events.filter(({ message }) => !message.endsWith('newer+'));
      const isLate = inTime.length === 0 || chance(random, 0.1);
      const { type, message, next } = pick(random, isLate ? events : inTime);
      if (type === 'sent') sent.push(message);
      events = nextEvents(next);
    }
    expect(firstMisfit(protocol, sent)).toBeNull();
  }
});
