import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { logLimits } from '../../core/base/limits/log-limits.ts';
import { silentLogger } from '../../ports/logger.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import { recordingLogger } from './logger.ts';
import { readOwnLog } from './own-log.ts';
import { RecentLines } from './recent-lines.ts';

function open() {
  const recent = new RecentLines();
  const ended = new AbortController();
  const read = (query: Partial<LogQuery> = {}) =>
    readOwnLog(recent, { follow: false, signal: ended.signal, ...query });
  const lines = async (query?: Partial<LogQuery>) =>
    (await text(read(query))).split('\n').flatMap((line) => line.slice(25) || []);
  return { ended, lines, logger: recordingLogger(silentLogger, 'info', recent), read };
}

test('memory keeps the latest lines of the chosen level, and shortens long ones', async () => {
  const { lines, logger } = open();
  for (let count = 0; count <= logLimits.ownLogLinesInMemory; count++)
    logger.info({ count }, 'tick');
  logger.debug({}, 'hidden');
  const all = await lines();
  expect([all.length, all[0]]).toEqual([logLimits.ownLogLinesInMemory, 'info  tick count=1']);
  logger.warn({}, 'x'.repeat(100_000));
  const [last = '', ...others] = await lines({ tailLines: 1 });
  expect([last.length, others]).toEqual([logLimits.ownLogLineLength + 3, []]);
  expect(await lines({ tailLines: 0 })).toEqual([]);
  expect(await lines({ sinceMs: Date.now() + 60_000 })).toEqual([]);
});

test('the log shows neither the secret of a token nor the password of a URL', async () => {
  const { lines, logger } = open();
  const prefix = `tdl1.${'a'.repeat(64)}.k3x9.`;
  logger.error({ token: prefix + 's'.repeat(43), url: 'mqtts://ulm:p@ss@broker:8883/x' }, 'failed');
  expect(await lines()).toEqual([
    `error failed token=${prefix}*** url=mqtts://ulm:***@broker:8883/x`,
  ]);
});

test('a follower gets new lines until it disconnects', async () => {
  const { ended, logger, read } = open();
  logger.info({}, 'old');
  const stream = read({ follow: true });
  expect(String((await stream.next()).value)).toMatch(/^\d{4}-\S+Z info {2}old\n$/);
  logger.info({}, 'new');
  expect(String((await stream.next()).value)).toContain('new');
  const waiting = stream.next();
  ended.abort();
  expect((await waiting).done).toBe(true);
});

test('the stream of a stalled follower ends instead of growing', async () => {
  const { logger, read } = open();
  logger.info({}, 'first');
  const stream = read({ follow: true });
  await stream.next();
  for (let count = 0; count < 5 * logLimits.ownLogLinesInMemory; count++) logger.info({}, 'more');
  expect((await text(stream)).split('\n').length).toBeLessThan(2 * logLimits.ownLogLinesInMemory);
});
