import { describe, expect, test } from 'vitest';
import type { ServiceView } from '../../../../src/core/model/views/views.ts';
import type {
  ApplicationVersionView,
  ApplicationView,
} from '../../../../src/services/applications/core/view-schema.ts';
import { isCoveredByApplication } from './failed-updates.ts';
import { describeReadyServices, withLiveServices } from './live-application.ts';

function service(name: string, fields: Partial<ServiceView> = {}): ServiceView {
  const usual = {
    application: 'shop',
    phase: 'RUNNING',
    reason: '',
    running: 1,
    wanted: 1,
    spec: {},
  };
  return { name, ...usual, ...fields } as ServiceView;
}

function history(...versions: Partial<ApplicationVersionView>[]): ApplicationVersionView[] {
  return versions.map(
    (one, at) => ({ version: at + 1, outcome: 'worked', ...one }) as ApplicationVersionView,
  );
}

describe('the state of an application', () => {
  const stale = { phase: 'STARTING', reason: 'stale' };
  const shop = { name: 'shop', ...stale, services: [stale] } as ApplicationView;
  const failed = { phase: 'FAILED', reason: 'exited with 1', running: 0 } as const;

  test('follows its services', () => {
    const live = withLiveServices(shop, [service('shop-db'), service('shop-till', failed)]);
    expect(live).toMatchObject({ phase: 'FAILED', reason: 'shop-till: exited with 1' });
    expect(describeReadyServices(live)).toBe('1 of 2');
  });

  test('keeps a reason that does not come from a service', () => {
    const view = { ...shop, reason: 'ulm has no value PORT', services: [] };
    expect(withLiveServices(view, [service('shop-db')]).reason).toBe(view.reason);
  });

  test('counts completed services as ready, and not removed ones or those of others', () => {
    const live = withLiveServices(shop, [
      service('shop-db'),
      service('shop-init', { phase: 'COMPLETED', running: 0 }),
      service('shop-old', { phase: 'STOPPING', wanted: 0 }),
      service('blog-db', { ...failed, application: 'blog' }),
      service('shop-till', { ...failed, application: 'parent:shop', level: 1 }),
    ]);
    expect([live.phase, live.reason, describeReadyServices(live)]).toEqual([
      'STOPPING',
      '',
      '2 of 2',
    ]);
  });
});

test('the failed update of a member is not a problem beside that of its application', () => {
  const versions = history({ generations: { db: 1, bad: 2 } }, { generations: { db: 1 } });
  const covered = (failedUpdate: ApplicationView['failedUpdate']) =>
    ['db', 'bad', 'other'].filter((name) =>
      isCoveredByApplication(name, [{ failedUpdate, versions }]),
    );
  expect(covered({ generation: 1, reason: 'exited with 1' })).toEqual(['db', 'bad']);
  expect(covered(null)).toEqual(['bad']);
});
