/** Containers follow real device files, and the name servers of their machine. */
import { rmSync, symlinkSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { DeviceFiles } from '../../../test/rig/device-files.ts';
import { OsDevices } from '../../adapters/os-meter/os-devices.ts';
import { systemClock } from '../../adapters/system-clock/clock.ts';
import { MachineLoop, type MachineProbe } from '../../async/machine-loop.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { silentLogger } from '../../ports/logger.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { MemoryDisk } from '../../sim/memory/disk.ts';
import { MemoryStore } from '../../sim/memory/store.ts';
import { ContainerSurroundings } from './container-surroundings.ts';

let files: DeviceFiles;
let disk: MemoryDisk;
let nameServers: readonly string[];
beforeEach(() => {
  [files, disk, nameServers] = [new DeviceFiles(), new MemoryDisk(systemClock), ['10.0.0.1']];
});
afterEach(() => files.close());

/** Runs the probes when a test says so, because they wait for the real file system. */
class SteppedLoop extends MachineLoop {
  readonly probes: MachineProbe[] = [];

  override add(probe: MachineProbe) {
    this.probes.push(probe);
    return super.add(probe);
  }
}

/** Starts tendril, and the container unless it `isRunning` already. */
async function startNode(fields: object, isRunning = false) {
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'till', ...fields });
  const assignment = { id: 'till-1', service: 'till', spec };
  const loop = new SteppedLoop({ clock: new VirtualClock(), logger: silentLogger });
  const seen = { reasons: [] as (string | null)[], redirects: [] as object[] };
  const redirectNameServers = async (_id: string, redirects: ReadonlyMap<string, string>) =>
    seen.redirects.push(Object.fromEntries(redirects)) > 0;
  const surroundings = new ContainerSurroundings({
    loop,
    logger: silentLogger,
    store: new MemoryStore(disk),
    devices: new OsDevices([]),
    meter: { nameServers: () => nameServers },
    runtimes: [{ name: 'container', redirectNameServers }],
    core: { running: [{ assignment, endpoints: [], isServing: true }] },
    restartNeeded: (_id, reason) => seen.reasons.push(reason),
  });
  const start = () => surroundings.prepare({ assignment, hostPorts: {}, address: '' });
  await surroundings.restore({ assigned: [assignment], found: [], running: new Set() });
  if (!isRunning) await start();
  const check = async () => {
    for (const probe of [...loop.probes, ...loop.probes]) await probe.run();
    await surroundings.flush();
  };
  await surroundings.flush();
  return { check, seen, start, surroundings };
}

/** As udev does for /dev/serial/by-id. */
function plug(link: string, minor: number): void {
  unplug(link);
  const name = `${link}-${minor}`;
  rmSync(files.pathOf(name), { force: true });
  symlinkSync(files.plug(name, minor), files.pathOf(link));
}

function unplug(link: string): void {
  rmSync(files.pathOf(link), { force: true });
}

const passed = (...names: string[]) =>
  names.map((name) => ({ source: files.pathOf(name), target: `/dev/${name}` }));

test.each(['devices', 'mounts'])(
  'a device in %s restarts its container if it has a new number',
  async (field) => {
    plug('printer', 3);
    const { check, seen, start } = await startNode({ [field]: passed('printer') });
    for (const change of [() => unplug('printer'), () => plug('printer', 3)]) {
      change();
      await check();
    }
    expect(seen.reasons).toEqual([]);
    plug('printer', 5);
    await check();
    await start();
    await check();
    expect(seen.reasons).toEqual([`${files.pathOf('printer')} was plugged in`]);
  },
);

test('machine/restart-only-if-startable', async () => {
  plug('printer', 3);
  plug('scale', 7);
  const { check, seen } = await startNode({ devices: passed('printer', 'scale') });
  unplug('scale');
  plug('printer', 5);
  await check();
  expect(seen.reasons).toEqual([]);
  plug('scale', 7);
  await check();
  unplug('printer'); // while an update lock delays the restart
  await check();
  expect(seen.reasons).toEqual([expect.stringContaining('printer'), null]);
});

test('a device that is plugged into a bus while tendril is down is noticed', async () => {
  files.plug('usb/001/001');
  files.plug('usb/001/002');
  await startNode({ devices: passed('usb') });
  files.unplug('usb/001/002');
  const { check, seen } = await startNode({ devices: passed('usb') }, true);
  await check();
  expect(seen.reasons).toEqual([]);
  files.plug('usb/001/003');
  const later = await startNode({ devices: passed('usb') }, true);
  await later.check();
  expect(later.seen.reasons).toHaveLength(1);
});

test('queries follow the name servers without a restart, also across one of tendril', async () => {
  const { check, seen, surroundings } = await startNode({});
  for (nameServers of [[], ['10.0.0.2']]) await check();
  expect(seen).toEqual({ reasons: [], redirects: [{ '10.0.0.1': '10.0.0.2' }] });
  expect(surroundings.describeOutdatedDns()).toBeNull();
  nameServers = ['10.0.0.1'];
  const later = await startNode({}, true);
  await later.check();
  expect(later.seen.redirects).toEqual([{}]);
});

test.each([
  [{}, 1],
  [{ dns: ['9.9.9.9'] }, 0],
  [{ noNetwork: true }, 0],
  [{ restart: { policy: 'on-failure' } }, 0],
])('a container with %o that has started before DHCP restarts %i times', async (fields, count) => {
  nameServers = [];
  const { check, seen } = await startNode(fields);
  await check();
  nameServers = ['10.0.0.1'];
  await check();
  expect(seen.reasons).toHaveLength(count);
});

test("a container on the node's network is reported, because its queries cannot be redirected", async () => {
  const { check, seen, surroundings } = await startNode({ hostNetwork: true });
  nameServers = ['10.0.0.2'];
  await check();
  expect(seen).toEqual({ reasons: [], redirects: [] });
  expect(surroundings.describeOutdatedDns()).toContain('since the start of till');
  nameServers = ['10.0.0.1'];
  await check();
  expect(surroundings.describeOutdatedDns()).toBeNull();
});
