/**
 * `--example vehicle`: a user travels to another city, and a service follows with the user's
 * session (VineIO, section 3.1.2; examples/vehicle/).
 *
 * Only the workers and the vehicle are in the simulated network. The orchestrators stay on this
 * machine's loopback, so the replica addresses that clients learn are all local.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import * as z from 'zod/mini';
import { distanceKm, type Point } from '../core/capacity/geo.ts';
import { replaceFile } from '../io/replace-file.ts';
import { portOf, startWorker } from './edge.ts';
import { type DemoExample, type ExampleStage, untilInstances } from './example.ts';
import type { DemoSite } from './plan.ts';
import { urlOf } from './services.ts';
import { requireCommand, type Simulator } from './simulator.ts';

interface City extends Point {
  readonly name: string;
  /** The address of the city's node. */
  readonly address: string;
}

// These addresses are reserved for documentation (RFC 5737).
const HAMBURG = { name: 'hamburg', latitude: 53.55, longitude: 9.99, address: '198.51.100.1' };
const COLOGNE = { name: 'cologne', latitude: 50.94, longitude: 6.96, address: '198.51.100.2' };
const MUNICH = { name: 'munich', latitude: 48.14, longitude: 11.58, address: '198.51.100.3' };
const CITIES: readonly City[] = [HAMBURG, COLOGNE, MUNICH];
const VEHICLE_ADDRESS = '203.0.113.7';

const POSITIONS_FILE = 'users.csv';
const LOAD_FILE = 'load.json';
/** Far slower than fibre, so that the delays of a busy machine do not look like distance. */
const KM_PER_MS = 5;
const STRETCHES = 8;
const DRIVE_MS = 12_000;

const statusSchema = z.object({
  sent: z.number(),
  error: z.nullable(z.string()),
  city: z.nullable(z.string()),
  reports: z.record(z.string(), z.number()),
  responseMs: z.number(),
});
type VehicleStatus = z.infer<typeof statusSchema>;

interface VehicleStage extends ExampleStage {
  readonly network: Simulator;
  readonly user: Simulator;
}

export const vehicle: DemoExample = {
  summary: 'a service follows its user to another city (needs root)',
  sites: CITIES.map(siteOf),
  orchestratorFlags: ['--user-positions', POSITIONS_FILE],
  async prepare(directory) {
    await requireCommand(
      ['unshare', '--net', 'test', '-c', '/dev/net/tun'],
      'root and /dev/net/tun to simulate a network\n  sudo env "PATH=$PATH" npm start -- --example vehicle',
    );
    await requireCommand(['ip', '-V'], 'the program ip, from the package iproute2');
    await requireCommand(['python3', '-c', 'from asyncio import to_thread'], 'Python 3.9 or newer');
    await writePosition(directory, HAMBURG);
    // All nodes share this machine. If it is busy, they would move the user because of overload.
    await writeFile(join(directory, LOAD_FILE), '{ "cpu": 0.1, "memory": 0.1, "disk": 0.1 }');
  },
  async run(given) {
    const stage = await startInHamburg(given);
    await stage.pause();
    stage.say(`
2. The vehicle drives to Cologne. When the node measures round trips above
   50 ms, Tendril starts an instance at the nearest free node, in Cologne and
   not in Munich. The client library copies the session, and switches over.`);
    await drive(stage, HAMBURG, COLOGNE);
    stage.say('\n3. The instance in Hamburg has no users left, so it stops after 10 s.');
    await untilSettled(stage, COLOGNE);
    const { reports, sent } = await checkVehicle(stage);
    const counts = Object.entries(reports).map(([city, count]) => `${count} in ${city}`);
    stage.say(`The vehicle has sent ${sent} reports, and none has failed.`);
    stage.say(`The session has all of them: ${counts.join(', ')}.`);
    stage.say('The drive ends here, because Tendril moves a user at most every two minutes.');
  },
  commands: [
    'tendril describe service trip    # its users and their moves',
    'tendril events    # the reason for each move',
    `tendril resolve trip --for ${VEHICLE_ADDRESS}`,
  ],
};

async function startInHamburg(stage: ExampleStage): Promise<VehicleStage> {
  const { edge, say, signal, simulate, tendril } = stage;
  say(`
1. Each city gets a node in a simulated network, where a round trip takes 1 ms
   for every ${KM_PER_MS} km. A vehicle in Hamburg sends reports to the service trip,
   which counts them in a session in its memory.`);
  const network = simulate(['python3', 'vehicle/network.py']);
  const addHost = async (host: string, ports: readonly number[]) => [
    'nsenter',
    `--net=${await network.call({ host, ports })}`,
  ];
  await Promise.all(
    CITIES.map(async (city) => {
      const wrapper = await addHost(city.address, [await portOf(edge, city.name)]);
      const flags = ['--address', city.address, '--load-from', LOAD_FILE];
      await startWorker(edge, siteOf(city), { name: 'n1', flags, wrapper }, signal);
    }),
  );
  await tendril('artifact', 'put', 'library', 'library');
  await tendril('apply', '-f', 'examples/vehicle/trip.yaml', '--wait');
  // The simulated network has no DNS. A real vehicle would start with the service's name.
  const first = await untilInstances(stage, 'trip', 'it runs', ([one]) => one?.endpoints[0]);
  const wrapper = await addHost(VEHICLE_ADDRESS, []);
  const user = simulate([...wrapper, process.execPath, 'vehicle/vehicle.mjs', urlOf(first)]);
  const started = { ...stage, network, user };
  await untilServed(started, HAMBURG);
  return started;
}

async function drive(stage: VehicleStage, from: City, to: City): Promise<void> {
  const { edge, network, say, signal } = stage;
  const row = (place: string, ...cells: readonly unknown[]) =>
    say(`   ${place.padEnd(20)}${cells.map((cell) => String(cell).padStart(15)).join('')}`);
  const show = (place: string, { city, responseMs, sent }: VehicleStatus) =>
    row(place, city, `${Math.round(responseMs)} ms`, sent);
  say('');
  row('VEHICLE', 'SERVED FROM', 'RESPONSE TIME', 'REPORTS');
  for (let stretch = 1; stretch <= STRETCHES; stretch++) {
    const along = (axis: keyof Point) =>
      from[axis] + ((to[axis] - from[axis]) * stretch) / STRETCHES;
    const position = { latitude: along('latitude'), longitude: along('longitude') };
    await writePosition(edge.directory, position);
    for (const city of CITIES) {
      const roundTripMs = distanceKm(position, city) / KM_PER_MS;
      await network.call({ between: [VEHICLE_ADDRESS, city.address], roundTripMs });
    }
    await delay(DRIVE_MS / STRETCHES, undefined, { signal });
    show(`${Math.round(distanceKm(position, to))} km to ${to.name}`, await checkVehicle(stage));
  }
  // The first request to the new instance may have waited for the session, so show a later one.
  const { sent } = await untilServed(stage, to);
  show(`in ${to.name}`, await untilServed(stage, to, sent));
}

function untilServed(stage: VehicleStage, { name }: City, afterReport = 0): Promise<VehicleStatus> {
  return untilInstances(stage, 'trip', `${name} serves the vehicle`, async () => {
    const status = await checkVehicle(stage);
    return status.city === name && status.sent > afterReport ? status : undefined;
  });
}

/** Waits until Tendril has confirmed the move, and only the city has an instance. */
async function untilSettled(stage: VehicleStage, { name }: City): Promise<void> {
  await untilInstances(stage, 'trip', `the user has arrived in ${name}`, async () => {
    const events = await stage.edge.client.events();
    return events.find(({ message }) => /^users of \S+ have arrived/.test(message));
  });
  const { id, node } = await untilInstances(stage, 'trip', `it runs only in ${name}`, (all) =>
    all.length === 1 ? all.find((one) => one.node === `${name}/n1`) : undefined,
  );
  stage.say(`The only instance is now ${id} on ${node}.`);
}

/** Throws if a request has failed, or if the session lacks a report. */
async function checkVehicle({ user }: VehicleStage): Promise<VehicleStatus> {
  const status = statusSchema.parse(await user.call({}));
  if (status.error !== null) throw new Error(`a report has failed: ${status.error}`);
  const stored = Object.values(status.reports).reduce((sum, count) => sum + count, 0);
  if (stored !== status.sent)
    throw new Error(`the session in ${status.city} has ${stored} of ${status.sent} reports`);
  return status;
}

/** Tells the orchestrators where the vehicle is, as a fleet's tracking system would. */
async function writePosition(directory: string, { latitude, longitude }: Point): Promise<void> {
  const path = join(directory, POSITIONS_FILE);
  await replaceFile(path, `${VEHICLE_ADDRESS},${latitude},${longitude}\n`);
}

function siteOf({ latitude, longitude, name }: City): DemoSite {
  return { cluster: name, position: `${latitude},${longitude}`, nodes: [] };
}
