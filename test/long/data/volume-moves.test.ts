/** Moves a real Postgres between nodes and sites while rows are written, and breaks each step. */

import { execFile, execFileSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { isConnected } from '../../../src/core/model/child-state.ts';
import { listMoves } from '../../../src/services/volume-moves/cli/follow-moves.ts';
import { hasMoveEnded } from '../../../src/services/volume-moves/core/records.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

const BOUND_MS = 150_000;
const LIMIT = { timeout: 400_000 };
const NODES = ['ulm-1', 'ulm-2', 'jena'];
const BIN = `/usr/lib/postgresql/${readdirSync('/usr/lib/postgresql').at(-1)}/bin`;
// A process has a generated user without a name, which initdb rejects, so the test runs initdb.
const POSTGRES = `until [ -e data/pg ]; do sleep 1; done; cd -P data; rm -f pg/postmaster.pid .s.*
${BIN}/postgres -D pg -k "$PWD" -h '' & trap 'kill -INT $!; wait' TERM; wait`;

let edge: Deployment;
let selling: Promise<void> | undefined;
let isOpen = true;
/** The sales that any Postgres has confirmed. With two writers, the survivor would lack some. */
const sales: number[] = [];

const volumeOn = (node: string) => join(edge.node(node).directory, 'volumes/db.1/data');
const holders = () => NODES.filter((node) => existsSync(volumeOn(node)));
const tendril = (words: string) => edge.cli('--context', 'root', ...words.split(' '));

async function query(node: string, sql: string): Promise<string> {
  const words = ['-h', volumeOn(node), '-U', 'postgres', '-qAtc', sql];
  return (await promisify(execFile)(`${BIN}/psql`, words)).stdout;
}

async function sell(): Promise<void> {
  let id = 0;
  const sellOnce = async () => {
    for (const node of holders())
      await query(node, `insert into sales values (${++id})`).then(
        () => sales.push(id),
        () => undefined,
      );
    return !isOpen;
  };
  await edge.until('the shop closes', sellOnce, Number.POSITIVE_INFINITY);
}

beforeAll(async () => {
  edge = await startDeployment({ clusters: { ulm: 2 }, wires: true });
  const volumes = [{ name: 'data', path: 'data' }];
  const resources = { cpu: 0.5, memory: '512Mi' };
  await edge.apply('root', 'db', { command: ['sh', '-c', POSTGRES], resources, volumes });
  await edge.running('root', 'db', 1, BOUND_MS);
  await edge.addOrchestrator('jena', 'root', true);
  const [node = ''] = holders();
  const create = `install -d -o postgres pg; runuser -u postgres -- ${BIN}/initdb -N -A trust pg
chown -R --reference="$1" pg; mv pg "$1"`;
  execFileSync('sh', ['-ec', create, 'sh', volumeOn(node)], { cwd: edge.directory });
  await edge.until('a table', () => query(node, 'create table sales (id int); select 1'), BOUND_MS);
  selling = sell();
}, LIMIT.timeout);

afterAll(async () => {
  isOpen = false;
  await selling;
  await edge?.close();
});

async function waitForSale(): Promise<void> {
  const before = sales.length;
  await edge.until('the shop sells', () => sales.length > before, BOUND_MS);
}

/** Checks moves/one-valid-copy once all moves have ended, and returns the node with the data. */
async function expectOneCopy(): Promise<string> {
  const isSettled = async () => {
    const moves = [...(await listMoves(edge.api('root'))), ...(await listMoves(edge.api('ulm')))];
    return moves.every((move) => hasMoveEnded(move) && move.pendingNodes.length === 0);
  };
  await edge.until('all moves are cleaned up', isSettled, BOUND_MS);
  await waitForSale();
  const [node = '', ...others] = holders();
  expect(others).toEqual([]);
  const confirmed = [...sales];
  const stored = (await query(node, 'table sales')).split('\n').map(Number);
  expect(confirmed.filter((id) => !stored.includes(id))).toEqual([]);
  const listed = async () => {
    const lists = await Promise.all(['root', 'ulm', 'jena'].map((at) => edge.api(at).volumes()));
    return lists.flat().map(({ child, problem }) => problem ?? child);
  };
  await expect.poll(listed, { timeout: 30_000 }).toEqual([node.split('-')[0], node]);
  return node;
}

async function findInstance(at: string): Promise<string> {
  const find = async () => {
    const [only, ...others] = await edge.api(at).instances();
    const nodes = await edge.api('ulm').nodes();
    const areOnline = nodes.items.every(isConnected);
    return areOnline && others.length === 0 && only?.ready && only.id;
  };
  return edge.until('one instance runs', find, BOUND_MS);
}

/** Just after a move within the site, the root can still count both copies, and refuses. */
async function startMoveToJena(): Promise<void> {
  const instance = await findInstance('root');
  const start = () =>
    edge
      .api('root')
      .migrate(instance, { cluster: 'jena' })
      .then(() => true);
  await edge.until('the root accepts the move', start, 30_000);
}

/** Calls `act` as soon as a node logs the step, such as `lock` or `last send`. */
function atStep(wanted: string, act: () => unknown): Promise<unknown> {
  const seen = new Set(NODES.flatMap((node) => edge.node(node).log));
  const hasBegun = () =>
    NODES.some((node) => {
      const added = edge.node(node).log.filter((line) => !seen.has(line));
      return added.some(({ isLastPass, step }) => `${isLastPass ? 'last ' : ''}${step}` === wanted);
    });
  return expect.poll(hasBegun, { interval: 1, timeout: BOUND_MS }).toBe(true).then(act);
}

test('a drain moves the database within its site', LIMIT, async () => {
  const source = await expectOneCopy();
  const { exitCode, stderr } = await tendril(`node drain ulm/${source} --move-volumes --wait`);
  expect(exitCode, stderr).toBe(0);
  expect(await expectOneCopy()).not.toBe(source);
  await tendril(`node uncordon ulm/${source}`);
});

test('the database moves to another site, and back to a chosen node', LIMIT, async () => {
  for (const to of ['jena', 'ulm/ulm-2', 'ulm-1']) {
    const { exitCode, stderr } = await tendril(`migrate ${await findInstance('root')} --to ${to}`);
    expect(exitCode, stderr).toBe(0);
    expect(await expectOneCopy()).toBe(to.split('/').at(-1));
  }
});

test('a source that loses its uplink during the last pass sells again', LIMIT, async () => {
  const source = await expectOneCopy();
  const cut = atStep('install', () => edge.wire('ulm').stall());
  await startMoveToJena();
  await cut;
  await waitForSale();
  edge.wire('ulm').heal();
  expect(await expectOneCopy()).toBe(source);
});

test('moves/lock-outlives-restart: only an operator overrides a lock', LIMIT, async () => {
  const source = edge.node(await expectOneCopy());
  const instance = await findInstance('ulm');
  const locked = atStep('lock', () => edge.root.kill());
  await startMoveToJena();
  await locked;
  const isLocked = async () => (await edge.api('ulm').instance(instance)).reason.includes('locked');
  await edge.until('the source reports its lock', isLocked, BOUND_MS);
  await source.powerCut();
  await source.start();
  await edge.until('the source reports its lock again', isLocked, BOUND_MS);
  await expect(query(source.name, 'select 1')).rejects.toThrow();
  const unlock = () => edge.cli('--context', 'ulm', 'migrate', instance, '--unlock');
  await edge.until('the data is unlocked', async () => (await unlock()).exitCode === 0, BOUND_MS);
  await waitForSale();
  await edge.root.start();
  expect(await expectOneCopy()).toBe(source.name);
});

const STEPS = ['send', 'stop', 'last send', 'install', 'lock', 'end', 'discard'];
const VICTIMS = ['source', 'target', 'coordinator'] as const;

test.each(STEPS.flatMap((step) => VICTIMS.map((victim) => [victim, step] as const)))(
  'no sale is lost if the %s is killed at the step %s',
  LIMIT,
  async (victim, step) => {
    const [source = ''] = holders();
    const target = source === 'ulm-1' ? 'ulm-2' : 'ulm-1';
    const process = edge.node({ source, target, coordinator: 'ulm' }[victim]);
    const instance = await findInstance('ulm');
    const killed = atStep(step, () => process.powerCut());
    await edge.api('ulm').migrate(instance, { node: target });
    await killed;
    await process.start();
    const holder = await expectOneCopy();
    if (['send', 'end', 'discard'].includes(step)) expect(holder).toBe(target);
  },
);
