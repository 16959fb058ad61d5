import { expect, test } from 'vitest';
import type { InstanceReport, Report } from '../../../core/model/messages/messages.ts';
import type { InstanceUsage } from '../../../core/model/spec/self-organising.ts';
import { NeedLog } from './need-log.ts';

const resources = { cpu: 10, memory: 30, disk: 10 };
const slow = (network: string) => ({ network, users: 1, latencyMs: 90, isSlow: true }) as const;
const calm: InstanceUsage = { users: [], resources };
const instance: InstanceReport = {
  id: 'web-1',
  node: '',
  state: 'RUNNING',
  reason: '',
  endpoints: [],
  exitCode: null,
  restarts: 0,
  sinceMs: 0,
};

test('each need is logged once, when it begins', () => {
  const lines: unknown[] = [];
  const log = new NeedLog({ info: (fields) => void lines.push(fields) });
  const report = (usage: InstanceUsage): Report => ({
    type: 'report',
    session: 's',
    sequence: 1,
    version: 1,
    gone: [],
    changed: [{ ...instance, usage }],
  });
  for (const usage of [
    calm,
    { ...calm, users: [slow('10.1.1.0/24')] },
    { ...calm, users: [slow('10.1.1.0/24'), slow('10.1.2.0/24')] },
    { ...calm, overload: 'cpu' as const },
    { ...calm, overload: 'cpu' as const, users: [slow('10.1.1.0/24')] },
  ])
    log.reported(report(usage));
  expect(lines).toEqual([
    { instance: 'web-1', networks: ['10.1.1.0/24'] },
    { instance: 'web-1', networks: ['10.1.2.0/24'] },
    { instance: 'web-1', resource: 'cpu' },
    { instance: 'web-1', networks: ['10.1.1.0/24'] },
  ]);
});

test('a redirection is logged once, when the node learns of it', () => {
  const lines: unknown[] = [];
  const log = new NeedLog({ info: (fields) => void lines.push(fields) });
  const movesOf = (...networks: string[]) => ({
    instance: null,
    moves: networks.map((network) => ({ network, address: '10.2.0.1', port: 80 })),
  });
  const [one, two] = [movesOf('10.1.1.0/24'), movesOf('10.1.1.0/24', '10.1.2.0/24')];
  log.movesChanged('web-1', one, two);
  log.movesChanged('web-1', two, one);
  expect(lines).toEqual([{ instance: 'web-1', redirected: ['10.1.2.0/24'] }]);
});
