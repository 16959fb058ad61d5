import { describe, expect, it } from 'vitest';
import type { DesiredMessage, SentAssignment } from '../../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { TestTree } from '../../sites/core/testing/tree.ts';
import { ParentContact } from './parent-contact.ts';
import { ownScheduleOf } from './schedules.ts';

const NIGHT = [{ from: '02:00', to: '03:00' }];
const HELD = { activation: 'held' } as const;

/** A site with one box and the service `till`, whose parent the test speaks for. */
class Shop extends TestOrchestrator {
  #sent = 0;

  constructor() {
    super();
    this.node('box');
    this.nowMs = Date.UTC(2026, 0, 1, 12);
    this.step({ type: 'uplinkOpened', session: 'up' });
  }

  send(fields: Partial<DesiredMessage>): void {
    const versions = { epoch: 'p', from: this.#sent, to: ++this.#sent, more: false };
    const blank = { type: 'desired', session: 'up', heartbeatMs: 1_000 } as const;
    const message = { ...blank, ...versions, set: [], unset: [], ...fields };
    this.step({ type: 'uplinkMessageReceived', message });
    for (let round = 0; round < 6; round++) {
      this.converge('box');
      this.pass(3_000, 'box');
    }
  }

  assign(version: number, more: Partial<SentAssignment> = {}, own: object = {}): void {
    const program = { runtime: 'process', command: ['till'], env: { V: `${version}` } };
    const spec = serviceSpecSchema.parse({ ...program, replicas: 'per-site', ...own });
    this.send({ set: [{ id: 'till-1', service: 'till', spec, version, ...more }] });
  }

  closeWindow(): void {
    const schedules = [{ windows: NIGHT, timeZone: 'UTC', sites: [''] }];
    this.send({ schedules, clockMs: this.nowMs });
  }

  get active() {
    return this.activeOn('box').flatMap((id) => this.told.get('box')?.get(id)?.spec ?? []);
  }

  get status() {
    return [this.active.map(({ env }) => env.V).join(), this.reportToParent('till-1')?.hold?.cause];
  }
}

describe('a site', () => {
  it('maintenance/released-only: stages a first deployment, which then needs no window', () => {
    const shop = new Shop();
    shop.closeWindow();
    shop.assign(1, HELD);
    expect(shop.status).toEqual(['', 'release']);
    shop.assign(1);
    expect(shop.status).toEqual(['1', undefined]);
  });

  it('maintenance/in-window-only: skips the window only for --now and for its own rollback', () => {
    const shop = new Shop();
    shop.closeWindow();
    shop.assign(1);
    shop.assign(4, { orders: { undone: { first: 3, last: 3 } } });
    expect(shop.status).toEqual(['1', 'window']);
    shop.assign(5, { activation: 'now' });
    expect(shop.status).toEqual(['5', undefined]);
    shop.assign(6, { orders: { undone: { first: 5, last: 5 } } });
    expect(shop.status).toEqual(['6', undefined]);
  });

  it('waits for the window if an update arrived before the first version was proven', () => {
    const shop = new Shop();
    const slow = { update: { provenAfter: '25s' } };
    shop.closeWindow();
    shop.assign(1, {}, slow);
    shop.assign(2, HELD, slow);
    shop.assign(2, {}, slow);
    expect(shop.status).toEqual(['1', 'window']);
  });

  it('holds the reloaded files of a version, and then delivers them without a restart', () => {
    const shop = new Shop();
    const prices = (text: string) => ({ env: {}, files: [{ path: 'p', text, onChange: 'none' }] });
    shop.assign(1, {}, prices('old'));
    const ids = shop.on('box');
    shop.assign(2, HELD, prices('new'));
    expect(shop.active).toMatchObject([prices('old')]);
    shop.assign(2, {}, prices('new'));
    expect([shop.on('box'), shop.active]).toMatchObject([ids, [prices('new')]]);
  });

  it('maintenance/stage-only: preempts nothing for a held version', () => {
    const shop = new Shop();
    shop.assign(1);
    shop.request(web({ replicas: 1, env: { V: 'victim' }, resources: { cpu: 0.6 } }));
    const before = shop.on('box');
    const urgent = { priority: 9, resources: { cpu: 0.8 } };
    shop.assign(2, HELD, urgent);
    expect(shop.activeOn('box')).toEqual(before);
    shop.assign(2, {}, urgent);
    expect(shop.on('box').filter((id) => before.includes(id))).toEqual([]);
  });

  it('maintenance/repair-with-serving: gives a new node the version that serves', () => {
    const shop = new Shop();
    shop.assign(1, {}, { replicas: 'per-node' });
    shop.assign(2, HELD, { replicas: 'per-node' });
    shop.node('new');
    shop.pass(1_000, 'box', 'new');
    expect([...(shop.told.get('new')?.values() ?? [])].map(({ spec }) => spec.env.V)).toEqual([
      '1',
    ]);
  });

  it('maintenance/bounded-wait-for-parent: is not starved by handshakes that keep failing', () => {
    const contact = new ParentContact();
    const waits = Array.from({ length: 600 }, (_, second) => {
      contact.follow(second % 2 ? 'connecting' : 'offline', second * 1_000);
      return contact.isAwaited(second * 1_000);
    });
    expect([waits[179], waits[200], waits[260], waits[330]]).toEqual([true, false, true, false]);
  });
});

describe('the windows of a Site', () => {
  it('maintenance/windows-first: reach a site below a region before later assignments', () => {
    const tree = new TestTree();
    const [south, ulm] = [tree.add('south', 'region'), tree.add('south/ulm')];
    tree.pass(15_000);
    tree.declare('south/ulm', { timeZone: 'Europe/Berlin', maintenanceWindows: NIGHT });
    tree.root.request(web({ replicas: 'per-site' }));
    tree.pass(15_000);
    const firstWith = (text: string) => ulm.entries.findIndex((entry) => entry.includes(text));
    expect(firstWith('inheritSchedules')).toBeLessThan(firstWith('"web"'));
    expect(ownScheduleOf(ulm.core.state)).toMatchObject({ windows: NIGHT });
    expect(ownScheduleOf(south.core.state)).toBeUndefined();

    tree.root.request(web({ replicas: 'per-site', env: { V: '2' } }));
    tree.pass(15_000);
    const reason = 'the clock is not set, so no window opens';
    expect(tree.site('south/ulm').services).toMatchObject([{ version: 1, ready: 1, reason }]);
    expect(Object.values(tree.root.states())).toEqual(['RUNNING']);

    tree.cut('south/ulm');
    tree.declare('south/ulm');
    tree.pass(2_000);
    tree.connect('south/ulm');
    tree.pass(20_000);
    expect(tree.site('south/ulm').services).toMatchObject([{ version: 2, ready: 1 }]);
  });

  it('need a time zone', () => {
    expect(() => new TestTree().declare('ulm', { maintenanceWindows: NIGHT })).toThrow('timeZone');
  });
});
