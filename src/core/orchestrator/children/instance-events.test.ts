/** Each end of an instance has an event with its cause. */
import { describe, expect, test } from 'vitest';
import type { InstanceReport } from '../../model/messages/messages.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { reportOf, TestOrchestrator, web } from '../testing/site.ts';

const NODES = ['n1', 'n2'];

function startSite(spec: Record<string, unknown> = {}): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web({ replicas: 1, ...spec }), undefined, 'token first');
  site.node('n2');
  settle(site);
  return site;
}

function settle(site: TestOrchestrator): void {
  for (let round = 0; round < 30; round += 1) {
    site.converge(...NODES);
    site.pass(500, ...NODES);
  }
}

function messagesOf(site: TestOrchestrator, id: string, start: string): string[] {
  return site.core
    .eventsAfter(0)
    .filter(({ message, subject }) => subject === `instance/${id}` && message.startsWith(start))
    .map(({ message }) => message);
}

describe('an instance that has to stop', () => {
  test.each<[ClientRequest, string]>([
    [
      { type: 'scaleService', name: 'web', replicas: 0 },
      'the service was scaled to 0 (by token ann)',
    ],
    [web({ replicas: 0 }), 'the service was scaled to 0 (by token ann)'],
    [{ type: 'deleteService', name: 'web' }, 'the service was deleted (by token ann)'],
    [
      { type: 'restartService', name: 'web' },
      'the service was restarted (by token ann); web-2 replaces it',
    ],
    [
      web({ replicas: 1, command: ['new'] }),
      'update to version 2 (by token ann); web-2 replaces it',
    ],
    [
      { type: 'migrateInstance', instance: 'web-1' },
      'it was migrated (by token ann); web-2 replaces it',
    ],
    [
      { type: 'drainChild', child: 'n1', draining: true },
      'n1 is drained (by token ann); web-2 replaces it',
    ],
    [{ type: 'removeChild', child: 'n1' }, 'n1 was removed (by token ann)'],
  ])('names the cause and the token: %j', (request, cause) => {
    const site = startSite();
    site.request(request, undefined, 'token ann');
    settle(site);
    expect(messagesOf(site, 'web-1', 'stops')).toEqual([`stops: ${cause}`]);
  });

  test('names the token of the update, although another token has scaled meanwhile', () => {
    const site = startSite();
    site.request(web({ replicas: 1, command: ['new'] }), undefined, 'token ann');
    site.request({ type: 'scaleService', name: 'web', replicas: 2 }, undefined, 'token bob');
    settle(site);
    expect(messagesOf(site, 'web-1', 'stops')).toEqual([expect.stringContaining('by token ann')]);
  });

  test.each([{}, { order: 'stop-first' }])('names a failed update, and no token: %j', (update) => {
    const site = startSite({ update });
    const broken = { replicas: 1, command: ['new'], update };
    site.request(web(broken), undefined, 'token ann');
    site.stage(...NODES);
    site.converge(...NODES);
    const node = site.view('web-2').child ?? '';
    site.report(node, [{ ...reportOf('web-2', 'FAILED', 'exited with code 1'), restarts: 9 }]);
    settle(site);
    expect(messagesOf(site, 'web-2', 'stops')).toEqual([
      expect.stringMatching(
        /^stops: an update failed, rollback to version 1(; web-3 replaces it)?$/,
      ),
    ]);
  });
});

describe('an instance that fails', () => {
  const FAILURE = 'FAILED on n1: killed by SIGKILL';
  const restarted = (atMs: number, restarts = 1): InstanceReport => ({
    ...reportOf('web-1', 'RUNNING'),
    restarts,
    lastFailure: { reason: 'killed by SIGKILL', atMs },
  });

  test('has one event for each failure, also if no report has the state FAILED', () => {
    const site = startSite();
    site.report('n1', [{ ...restarted(site.nowMs), state: 'STARTING' }]);
    site.report('n1', [restarted(site.nowMs)]);
    expect(messagesOf(site, 'web-1', 'FAILED')).toEqual([FAILURE]);
    site.pass(500, ...NODES);
    site.report('n1', [restarted(site.nowMs, 2)]);
    expect(messagesOf(site, 'web-1', 'FAILED')).toEqual([FAILURE, FAILURE]);
    expect(site.view('web-1').lastFailure).toEqual(restarted(site.nowMs).lastFailure);
  });

  test('gets its event when its node connects again, with the time of the failure', () => {
    const site = startSite();
    const atMs = site.nowMs;
    site.pass(2_000, 'n2');
    site.hello('n1', [restarted(atMs)]);
    site.hello('n1', [restarted(atMs)]);
    const failures = site.core.eventsAfter(0).filter(({ message }) => message === FAILURE);
    expect(failures).toMatchObject([{ atMs }]);
  });

  test('gets no second event after a restart of the orchestrator', () => {
    const before = startSite();
    const report = restarted(before.nowMs);
    before.report('n1', [report]);
    const events = before.core.eventsAfter(0);
    const site = new TestOrchestrator({ events });
    site.step({ type: 'snapshotRestored', snapshot: JSON.stringify(before.core.state), index: 0 });
    site.hello('n1', [report]);
    expect(messagesOf(site, 'web-1', 'FAILED')).toEqual([FAILURE]);
    expect(site.core.eventsAfter(events.length)).toMatchObject([{ message: 'connected' }]);
  });
});
