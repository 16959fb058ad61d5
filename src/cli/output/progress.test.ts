import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import headless from '@xterm/headless';
import { expect, test } from 'vitest';
import { showProgress } from './progress.ts';

test('a terminal shows the end of a long reason, and keeps none of it afterwards', async () => {
  const terminal = new headless.Terminal({ cols: 30, rows: 3, allowProposedApi: true });
  const stderr = Object.assign(new PassThrough(), { isTTY: true, columns: terminal.cols });
  const readScreen = async () => {
    await new Promise<void>((resolve) => terminal.write(stderr.read(), resolve));
    const { active } = terminal.buffer;
    const { length } = active;
    return Array.from({ length }, (_, row) => active.getLine(row)?.translateToString(true));
  };
  let outline = 'web 0/1 ready (web-1 REQUESTED: n1 is not in location ulm)';
  terminal.write('created\r\n');
  const progress = showProgress(stderr, () => ({ outline, summary: '', obstacles: [] }));
  await once(stderr, 'readable');
  expect((await readScreen()).join(' ')).toBe(`created waiting: ${outline}`);
  outline = 'web 1/1 ready';
  progress.changed();
  expect(await readScreen()).toEqual(['created', 'waiting: web 1/1 ready', '', '']);
  progress.end();
  expect(await readScreen()).toEqual(['created', '', '', '']);
});
