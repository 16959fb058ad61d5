import { describe, expect, test } from 'vitest';
import { DiskPressure, type DiskWorkload } from './disk-pressure.ts';
import { assignment, TestNode } from './testing.ts';

const MI = 2 ** 20;

/** A disk of 1000Mi, which is low below 100Mi. All sizes are in Mi. */
class Disk {
  nowMs = 0;
  measurements = 0;
  readonly used: Record<string, number>;
  readonly workloads: DiskWorkload[] = [];
  readonly pressure: DiskPressure;

  constructor(used: Record<string, number> = {}, stopped: readonly string[] = []) {
    this.used = used;
    this.pressure = new DiskPressure(0, this.#space(), stopped);
  }

  run(id: string, declared: number, quota: number | null = null): this {
    const quotaBytes = quota === null ? null : quota * MI;
    this.workloads.push({ id, declaredBytes: declared * MI, quotaBytes });
    return this;
  }

  /** Changes what is used, and lets time pass. Returns the ids of the stopped workloads. */
  use(used: Record<string, number>, seconds = 10): string[] {
    Object.assign(this.used, used);
    for (const endMs = this.nowMs + seconds * 1_000; this.nowMs < endMs; this.nowMs += 2_000) {
      const ids = this.pressure.check(this.nowMs, this.#space(), this.workloads);
      if (ids.length === 0) continue;
      this.measurements += 1;
      const useOf = (id: string, mi = 0) => ({
        bytes: mi * MI,
        localBytes: mi * MI,
        keepsData: id === 'db',
      });
      const uses = new Map(ids.map((id) => [id, useOf(id, this.used[id])]));
      this.pressure.measured(this.nowMs, 10, this.#space(), uses);
    }
    return [...this.pressure.stops.keys()];
  }

  #space() {
    const used = Object.values(this.used).reduce((sum, one) => sum + one, 0);
    return { freeBytes: (1_000 - used) * MI, totalBytes: 1_000 * MI };
  }
}

test('exceeding resources.disk gives only a warning while there is room', () => {
  const disk = new Disk().run('hog', 10);
  expect(disk.use({ hog: 890 })).toEqual([]);
  expect(disk.pressure.warnings.get('hog')).toBe('disk use exceeds resources.disk (10Mi)');
  disk.use({ hog: 10 });
  expect(disk.pressure.warnings.size).toBe(0);
});

describe('disk/stop-over-limit', () => {
  test('stops the workload that is furthest above its limit, and no other after it', () => {
    const disk = new Disk().run('db', 500).run('a', 100).run('b', 10).run('undeclared', 0);
    expect(disk.use({ db: 400, a: 160, b: 150, undeclared: 220 }, 3_600)).toEqual(['b']);
    expect(disk.pressure.stops.get('b')).toContain('uses 150Mi, above resources.disk (10Mi)');
    expect(disk.use({ a: 190 })).toEqual(['b', 'a']);
  });

  test('the quota is the limit of a workload that declares nothing', () => {
    const disk = new Disk().run('task', 0, 1).run('db', 0, 600);
    expect(disk.use({ task: 400, db: 550 })).toEqual(['task']);
    expect(disk.pressure.stops.get('task')).toContain('the disk quota of its namespace (1Mi)');
  });

  test('a database that has outgrown its declaration runs on when another program fills the disk', () => {
    const disk = new Disk().run('db', 100);
    disk.use({ db: 500 }, 3_600);
    expect(disk.use({ db: 505, other: 490 }, 3_600)).toEqual([]);
  });

  test('an old volume is no growth of a new instance', () => {
    const disk = new Disk({ db: 500, other: 450 });
    expect(disk.run('db', 100).use({ db: 502 }, 60)).toEqual([]);
  });

  test('a slow leak is stopped before the disk is full', () => {
    const disk = new Disk({ leak: 880 }).run('leak', 10);
    let leak = 880;
    while (leak < 1_000 && disk.use({ leak }, 3_600).length === 0) leak += 2;
    expect(leak).toBeGreaterThan(900);
    expect(leak).toBeLessThan(950);
  });
});

describe('disk/stop-only-if-responsible', () => {
  test('stops a workload without a limit that fills the disk, but only at the end', () => {
    const disk = new Disk({ db: 300, other: 300 }).run('db', 0).run('hog', 0);
    disk.use({}, 3_600);
    for (const hog of [50, 200, 350]) expect(disk.use({ hog })).toEqual([]);
    expect(disk.use({ db: 305, hog: 390 })).toEqual(['hog']);
    expect(disk.pressure.stops.get('hog')).toContain('uses 390Mi, and has no resources.disk');
    expect(disk.use({ db: 310 }, 3_600)).toEqual(['hog']);
  });

  test('stops a new workload that fills the disk between two checks', () => {
    expect(new Disk({ other: 500 }).run('hog', 0).use({ hog: 500 })).toEqual(['hog']);
  });

  test('notices a disk that is full again soon after it had room', () => {
    const disk = new Disk({ db: 200, other: 800 }).run('db', 0);
    disk.use({}, 2);
    disk.use({ other: 0 }, 2);
    expect(disk.run('hog', 0).use({ hog: 800 })).toEqual(['hog']);
  });

  test('counts space that was freed just after the start of a workload', () => {
    const disk = new Disk({ db: 200, other: 800 }).run('db', 0);
    disk.use({}, 2);
    disk.run('hog', 0).use({ other: 0 }, 2);
    expect(disk.use({ hog: 800 })).toEqual(['hog']);
  });

  test.each(['db', 'till'])('%s runs on when another program fills the disk', (id) => {
    const disk = new Disk({ [id]: 600 }).run(id, 0);
    disk.use({}, 3_600);
    expect(disk.use({ other: 380 })).toEqual([]);
    expect(disk.use({ [id]: 620 }, 3_600)).toEqual([]);
  });

  test('a database that takes the last space stops only if it holds most of the disk', () => {
    const stopped = [100, 600].map((db) => {
      const disk = new Disk({ db, other: 800 - db }).run('db', 0);
      disk.use({}, 3_600);
      return [50, 120, 190].flatMap((growth) => disk.use({ db: db + growth }));
    });
    expect(stopped).toEqual([[], ['db']]);
  });

  test('a host folder that begins to count is no growth', () => {
    const disk = new Disk({ db: 100, folder: 850 }).run('db', 200);
    disk.use({}, 3_600);
    disk.workloads[0] = {
      id: 'db',
      declaredBytes: 200 * MI,
      quotaBytes: null,
      hostFolders: ['/srv'],
    };
    expect(disk.use({ db: 950, folder: 0 }, 3_600)).toEqual([]);
  });
});

test('disk/stay-stopped: a stopped workload returns only with room, or within its limit', () => {
  const disk = new Disk().run('hog', 10);
  expect(disk.use({ hog: 500, other: 450 })).toEqual(['hog']);
  expect(disk.use({ other: 350 }, 3_600)).toEqual(['hog']);
  expect(disk.use({ other: 300 })).toEqual([]);
  expect(disk.use({ hog: 650 })).toEqual(['hog']);
  expect(disk.use({ hog: 5, other: 900 })).toEqual([]);
  expect(new Disk({ hog: 950 }, ['hog']).run('hog', 10).use({}, 60)).toEqual(['hog']);
});

test('disk/measure-rarely: an idle node rarely measures, and never without a limit', () => {
  const [limited, unlimited] = [new Disk().run('db', 500), new Disk().run('db', 0)];
  for (const disk of [limited, unlimited]) {
    disk.use({ db: 100 }, 100);
    disk.measurements = 0;
    disk.use({ db: 100 }, 3_600);
  }
  expect([limited.measurements, unlimited.measurements]).toEqual([4, 0]);
});

test('the agent reports the warning, and keeps a stopped instance stopped without spinning', () => {
  const node = new TestNode();
  const judge = (warnings: [string, string][], stops: [string, string][]) =>
    node.step({
      type: 'diskChecked',
      verdict: { warnings: new Map(warnings), stops: new Map(stops) },
    });
  node.connect();
  node.want([assignment('web-1', { stopGrace: '5m' })]);
  node.started('web-1');
  judge([['web-1', 'too large']], []);
  expect(node.core.reports.get('web-1')).toMatchObject({ state: 'RUNNING', reason: 'too large' });
  node.clearEffects();
  judge([], [['web-1', 'disk is low']]);
  expect(node.effectsOf('stopInstance')).toMatchObject([{ graceMs: 10_000 }]);
  node.step({ type: 'instanceStopped', id: 'web-1' });
  node.pass(3_600_000);
  expect(node.core.reports.get('web-1')).toMatchObject({ state: 'FAILED', reason: 'disk is low' });
  expect(node.core.nextWakeMs()).toBeGreaterThan(node.nowMs);
  expect(node.effectsOf('startInstance')).toEqual([]);
  judge([], []);
  expect(node.effectsOf('startInstance')).toHaveLength(1);
});
