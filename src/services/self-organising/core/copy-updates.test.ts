import { describe, expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { MUNICH, organised, running } from '../../../core/orchestrator/testing/users.ts';
import { serviceView } from '../../reconcile/core/service-views.ts';

describe('a cluster with several copies', () => {
  const VERSION_2 = { env: { VERSION: '2' } };

  function updating(more: Record<string, unknown> = VERSION_2): TestOrchestrator {
    const edge = new TestOrchestrator();
    edge.cluster('bavaria', ['m1', 'm2'], MUNICH);
    edge.request(organised());
    edge.report('bavaria', [running('web-1', { copies: 2 })]);
    edge.pass(15_000, 'bavaria');
    edge.request(organised(more));
    return edge;
  }

  const outcomes = ({ core }: TestOrchestrator) =>
    core.state.services.get('web')?.versions?.map(({ outcome }) => outcome);

  function viewOf({ core, nowMs }: TestOrchestrator) {
    const context = core.viewContext(nowMs);
    return serviceView(must(context.state.services.get('web'), 'web'), context);
  }

  test('updates them by itself, and serves users meanwhile', () => {
    const edge = updating();
    expect(edge.on('bavaria')).toEqual(['web-1']);
    expect(edge.told.get('bavaria')?.get('web-1')?.spec).toMatchObject(VERSION_2);
    expect(edge.view('web-1')).toMatchObject({ state: 'RUNNING', ready: true });
    edge.report('bavaria', [{ ...running('web-1', { copies: 2 }), updateFailures: 0 }]);
    edge.pass(20_000, 'bavaria');
    expect(viewOf(edge)).toMatchObject({
      phase: 'UPDATING',
      reason: 'bavaria replaces its instances',
    });
    expect(outcomes(edge)).toEqual(['worked', 'open']);
    edge.report('bavaria', [running('web-1', { copies: 2 })]);
    edge.pass(11_000, 'bavaria');
    expect(viewOf(edge)).toMatchObject({ phase: 'RUNNING', reason: '' });
    expect(outcomes(edge)).toEqual(['worked', 'worked']);
  });

  test('gets the earlier version again if new copies fail', () => {
    const edge = updating();
    edge.report('bavaria', [{ ...running('web-1', { copies: 2 }), updateFailures: 7 }]);
    edge.pass(1_000, 'bavaria');
    expect(outcomes(edge)).toEqual(['worked', 'failed', 'worked']);
    expect(edge.told.get('bavaria')?.get('web-1')?.spec.env).toEqual({});
  });

  test('restarts them when the user wants it', () => {
    const edge = updating({});
    edge.request({ type: 'restartService', name: 'web' });
    expect(edge.told.get('bavaria')?.get('web-1')?.restart).toBe(2);
  });

  test.each([
    ['another place', { placement: { labels: { gpu: 'yes' } } }],
    ['more resources than its nodes have', { resources: { cpu: 1.5 } }],
    ['a canary', { ...VERSION_2, update: { strategy: 'canary' } }],
  ])('gets a successor for %s', (_, more) => {
    const edge = updating(more);
    expect([...edge.core.state.instances.keys()]).toEqual(['web-1', 'web-2']);
  });
});
