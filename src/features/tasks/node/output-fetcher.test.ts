/** Output files come from real HTTP servers, which stand for the children. Time is virtual. */

import { createHash } from 'node:crypto';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { FileBlob } from '../../../core/model/spec/artifact.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { silentLogger } from '../../../ports/logger.ts';
import { MemoryBlobStore } from '../../../sim/memory/blob-store.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { artifactLimits } from '../../artifacts/core/limits.ts';
import { BlobCache, type BlobSource } from '../../artifacts/node/blob-cache.ts';
import { BlobOffers } from '../../artifacts/node/blob-offers.ts';
import { TaskChanges } from '../core/changes.ts';
import { taskSpecSchema, workOf } from '../core/task.ts';
import type { TaskReport } from '../core/task-messages.ts';
import { TaskQueue } from '../core/task-queue.ts';
import { OutputFetcher } from './output-fetcher.ts';

type Answer = (response: ServerResponse, from: number, path: string) => void;

let clock: VirtualClock;
let state: OrchestratorState;
let children: Map<string, Server>;
let problems: unknown[];
beforeEach(() => {
  clock = new VirtualClock();
  state = new OrchestratorState((text) => fileOf(text).sha256);
  children = new Map();
  problems = [];
});
afterEach(() => {
  for (const server of children.values()) server.close();
});

const TEXT = 'x'.repeat(200_000);
const fileOf = (text: string): FileBlob => ({
  sha256: createHash('sha256').update(text).digest('hex'),
  bytes: text.length,
});

async function child(name: string, answer: Answer): Promise<void> {
  const server = createServer(({ url = '/' }, response) => {
    const { pathname, searchParams } = new URL(url, 'http://child');
    answer(response, Number(searchParams.get('from')), pathname);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  children.set(name, server);
}

/** `others`: machines that are asked after the children. */
function rig(others: readonly BlobSource[] = [], diskReserveBytes = 0) {
  const store = new MemoryBlobStore(clock);
  const space = { ...artifactLimits, blockBytes: limits.blockBytes, diskReserveBytes };
  const cache = new BlobCache(
    {
      clock,
      store,
      used: () => [],
      sources: (blob) => [...offers.sourcesOf(blob), ...others],
    },
    space,
  );
  const offers: BlobOffers = new BlobOffers({
    clock,
    obtain: (blob) => cache.obtain(blob),
    mayRead: async (name) => name === 'reader',
    dial: async (name) => {
      const server = children.get(name);
      if (server) return connect((server.address() as AddressInfo).port);
      throw new CodedError('unavailable', `${name} did not answer`);
    },
  });
  const fetcher = new OutputFetcher({
    clock,
    offers,
    core: { state },
    logger: {
      ...silentLogger,
      error: (fields) => problems.push('defect', fields),
      warn: ({ code }) => {
        problems.push(code);
        setImmediate(() => clock.advance(2_000)); // the next attempt
      },
    },
    artifacts: { copyToMajority: async () => null },
  });
  /** The child reports these results of the run. Resolves when the last one is recorded. */
  return (name: string, run: string, ...results: Partial<TaskReport>[]): Promise<TaskReport> => {
    const spec = { runtime: 'process', command: ['true'], outputs: [{ path: 'o', object: 'o' }] };
    const changes = new TaskChanges();
    const queue = state.part(TaskQueue);
    queue.add({ id: run, name: run, work: workOf(taskSpecSchema.parse(spec)) }, 0, changes);
    queue.lease(must(queue.find(`${run}.0.0`), 'a part'), name, changes);
    const id = `${run}.0.1`;
    return new Promise((resolve) => {
      const record = (one: TaskReport) => one.revision === results.at(-1)?.revision && resolve(one);
      for (const result of results)
        void fetcher.fetch(name, { id, outcome: 'succeeded', ...result }, record);
    });
  };
}

const send = (response: ServerResponse, from: number) =>
  response.writeHead(200).end(TEXT.slice(from));
/** It does not have the file. */
const lost: Answer = (response) => {
  const error = { code: 'artifact_missing', message: 'blob' };
  response.writeHead(409).end(JSON.stringify({ error }));
};
const unable: Answer = (response) => {
  const error = { code: 'not_leading', message: 'an election' };
  response.writeHead(503).end(JSON.stringify({ error }));
};
const noBlob: BlobSource = {
  read: async () => {
    throw new CodedError('artifact_missing', 'another replica');
  },
};
const outputs = [fileOf(TEXT)];

test('a transfer that breaks continues from there on', async () => {
  const asked: number[] = [];
  await child('n1', (response, from) => {
    asked.push(from);
    if (asked.length > 2) send(response, from);
    else response.writeHead(200).write(TEXT.slice(from, from + 50_000), () => response.destroy());
  });
  expect(await rig()('n1', 'a', { outputs })).toMatchObject({ outcome: 'succeeded', outputs });
  expect(asked.length).toBeGreaterThan(2);
  expect(asked.at(-1)).toBeGreaterThan(0);
  expect(problems).not.toContain('defect');
});

test('a transfer may take long, but not be silent', async () => {
  let isSilent = true;
  await child('n1', (response, from) => {
    if (!isSilent) {
      send(response, from);
      return;
    }
    isSilent = false;
    response.writeHead(200).flushHeaders();
    response.write(
      TEXT.slice(0, 1_000),
      () => void setImmediate(() => clock.advance(limits.blobIdleMs)),
    );
  });
  expect(await rig()('n1', 'a', { outputs })).toMatchObject({ outcome: 'succeeded' });
});

test('only a child that says that it does not have a file ends the task', async () => {
  const fetch = rig([noBlob]);
  const answers = [unable, unable, send];
  const away = fetch('n1', 'a', { outputs });
  // It comes back after the first attempt.
  await child('n1', (response, from, path) => answers.shift()?.(response, from, path));
  expect(await away).toMatchObject({ outcome: 'succeeded' });
  expect(problems).toEqual(['unavailable', 'not_leading', 'not_leading']);
});

test('only the nodes whose files are lost have failed', async () => {
  const other = fileOf('other');
  await child('c1', (response, from, path) =>
    (path.includes(other.sha256) ? lost : send)(response, from, path),
  );
  const places = [outputs, [other], undefined].map((files, at) => ({
    node: `n${at}`,
    outcome: 'succeeded' as const,
    exitCode: 0,
    outputs: files,
  }));
  const report = await rig([noBlob])('c1', 'a', { places });
  const reason = 'c1 no longer has its output files';
  expect(report).toMatchObject({ outcome: 'failed', reason });
  expect(report.places).toEqual([
    places[0],
    { ...places[1], outcome: 'failed', reason, outputs: undefined },
    places[2],
  ]);
});

test('a child that has lost a file does not fail another task with the same file', async () => {
  await child('n1', lost);
  await child('n2', send);
  const fetch = rig([noBlob]);
  const reports = await Promise.all([fetch('n1', 'a', { outputs }), fetch('n2', 'b', { outputs })]);
  expect(reports.map(({ outcome }) => outcome)).toEqual(['failed', 'succeeded']);
});

test('child-access/name-known-blobs-only: a stored blob becomes an output only if the child sends it, or may read it', async () => {
  for (const name of ['n1', 'n2']) await child(name, send);
  for (const name of ['thief', 'reader']) await child(name, lost);
  await child('forger', (response) => response.writeHead(200).end('y'.repeat(TEXT.length)));
  const fetch = rig();
  const accepted = [];
  for (const name of ['n1', 'n2', 'reader', 'thief', 'forger'])
    if ((await fetch(name, name, { outputs })).outputs) accepted.push(name);
  expect(accepted).toEqual(['n1', 'n2', 'reader']);
});

test('a full disk fails the task after five minutes', async () => {
  await child('n1', send);
  const report = await rig([], Number.MAX_SAFE_INTEGER)('n1', 'a', { outputs });
  expect(report).toMatchObject({
    outcome: 'failed',
    reason: expect.stringContaining('disk is full'),
  });
  expect(clock.nowMs()).toBe(5 * 60_000);
});

test('of many revisions, only the first and the newest are fetched', async () => {
  const asked = new Set<string>();
  await child('ulm', (response, from, path) => {
    asked.add(path);
    (path.includes(fileOf(TEXT).sha256) ? send : lost)(response, from, path);
  });
  const interim = Array.from({ length: 100 }, (_, revision) => ({
    outcome: 'pending' as const,
    revision,
    outputs: [fileOf(`${revision}`)],
  }));
  expect(await rig()('ulm', 'a', ...interim, { outputs })).toMatchObject({ outputs });
  expect(asked.size).toBe(2);
});

test('an attempt has only one id, and so only one fetch', async () => {
  await rig()('ulm', 'a', {});
  const ids = ['a.0.1', 'a.00.1', 'a.0.01'];
  expect(ids.filter((id) => state.part(TaskQueue).find(id))).toEqual(['a.0.1']);
});
