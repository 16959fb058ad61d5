import { appendFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import type { EventView } from '../../core/model/views/views.ts';
import { EventFile } from './event-file.ts';

let directory: string;
let events: EventView[];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'events-'));
  events = [];
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const open = () => new EventFile(directory, () => events.slice(-limits.events));

async function add(file: EventFile, count: number): Promise<void> {
  for (let added = 0; added < count; added += 1) {
    const sequence = events.length + 1;
    const event = {
      sequence,
      atMs: 1,
      level: 'info',
      subject: 'node/n1',
      message: 'a\nb',
    } as const;
    events.push(event);
    file.add(event);
  }
  await file.flush();
}

test('writes nothing without an event, and returns its events after a restart', async () => {
  const file = open();
  expect(await file.read()).toEqual([]);
  await file.flush();
  expect(readdirSync(directory)).toEqual([]);
  await add(file, 3);
  expect(await open().read()).toEqual(events);
});

test('stays within its limit, also across restarts', async () => {
  for (let round = 0; round < 7; round += 1) {
    const file = open();
    await file.read();
    await add(file, 1_000);
    const lines = readFileSync(join(directory, 'events.jsonl'), 'utf8').trim().split('\n');
    expect(lines.length).toBeLessThanOrEqual(limits.storedEvents);
  }
  expect((await open().read()).slice(-limits.events)).toEqual(events.slice(-limits.events));
});

test('skips damaged lines, and loses no later event because of a torn last line', async () => {
  await add(open(), 2);
  appendFileSync(join(directory, 'events.jsonl'), '{"other":1}\n{"sequence":3,"at');
  const file = open();
  expect(await file.read()).toEqual(events);
  await add(file, 1);
  expect(await open().read()).toEqual(events);
});

test('writes the events of a failed write with the next event', async () => {
  const file = open();
  rmSync(directory, { recursive: true });
  await add(file, 2);
  mkdirSync(directory);
  await add(file, 1);
  expect(await open().read()).toEqual(events);
});
