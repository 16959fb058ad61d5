import { expect, test } from 'vitest';
import { silentLogger } from '../ports/logger.ts';
import { VirtualClock } from '../sim/memory/clock.ts';
import { quietLogger } from './quiet-logger.ts';

test.each(['child', 'instance'])('limits the lines about one %s, and no other lines', (kind) => {
  const clock = new VirtualClock();
  const lines: unknown[] = [];
  const logger = quietLogger(
    { ...silentLogger, warn: (fields, message) => lines.push({ ...fields, message }) },
    clock,
  );
  for (let i = 0; i < 1_000; i++) logger.warn({ [kind]: 'mallory' }, 'A message is not valid');
  expect(lines).toHaveLength(50);
  logger.warn({ subject: 'instance/web-1' }, 'lost');
  logger.warn({ problem: 'disk' }, 'something of our own');
  expect(lines).toHaveLength(52);
  clock.advance(1_000);
  for (let i = 0; i < 10; i++) logger.warn({ [kind]: 'mallory' }, 'A message is not valid');
  expect(lines.slice(52)).toEqual([
    { [kind]: 'mallory', linesLeftOut: 950, message: 'A message is not valid' },
  ]);
});
