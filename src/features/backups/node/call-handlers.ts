/** A node's handlers for the calls about the data of its applications. */
import { handle, type NodeCallHandler } from '../../../io/node-server.ts';
import { FEED_JOB, LIST_SNAPSHOTS, READ_FILES, READ_JOB, START_JOB } from '../core/node-calls.ts';
import type { NodeBackups } from './node-backups.ts';

export function createBackupHandlers(load: () => Promise<NodeBackups>): NodeCallHandler[] {
  return [
    handle(START_JOB, async (order) => (await load()).startJob(order)),
    handle(READ_JOB, async (job) => (await load()).findJob(job).wait()),
    handle(FEED_JOB, async (chunk) => (await load()).findJob(chunk).feed(chunk)),
    handle(LIST_SNAPSHOTS, async ({ name }) => (await load()).listSnapshots(name)),
    handle(READ_FILES, async (query, signal) => (await load()).readFiles(query, signal)),
  ];
}
