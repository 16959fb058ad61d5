import { expect, test } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import { OutputTail } from './output-tail.ts';

test.each([
  ['nothing', '', ''],
  ['the last line', 'starting\nno database\n\n', 'no database'],
  [
    'the error of Node',
    'listening\n/app.js:3\nthrow new Error("no database")\n^\n\nError: no database\n    at main (/app.js:3:7) {\n  code: 1\n}\n\nNode.js v20.19.2\n',
    'Error: no database',
  ],
  [
    'the error of Python',
    'Traceback (most recent call last):\n  File "app.py", line 1, in <module>\nKeyError: 1\n',
    'KeyError: 1',
  ],
  ['a line that is indented, if there is no other', '\n  bye\n', 'bye'],
  ['the beginning of a long line', `a${'b'.repeat(1_000)}`, `a${'b'.repeat(199)}`],
])('the message of an output is %s', (_what, output, message) => {
  const tail = new OutputTail();
  for (let at = 0; at < output.length; at += 7) tail.add(Buffer.from(output.slice(at, at + 7)));
  expect(tail.messageWithout([])).toBe(message);
});

test.each([
  ['each time', 'tiger/tiger', ['tiger'], '***/***'],
  ['the longer of two', 'tigers', ['tige', 'tigers'], '***'],
  ['values that overlap', 'a tigerlion', ['tigerl', 'erlion'], 'a ***'],
  ['one line of a longer value', 'bad key: MIIB', ['BEGIN\n  MIIB\r\nEND\n'], 'bad key: ***'],
  ['no short value', 'exit code 1', ['1', 'cod', ''], 'exit code 1'],
  [
    'a value at the end of a long line',
    `${'x'.repeat(197)}tiger`,
    ['tiger'],
    `${'x'.repeat(197)}***`,
  ],
])('the message of an output hides secrets: %s', (_what, output, secrets, message) => {
  const tail = new OutputTail();
  tail.add(Buffer.from(output));
  expect(tail.messageWithout(secrets)).toBe(message);
});

test('only the end of an output is in memory', () => {
  const tail = new OutputTail();
  for (const chunk of ['0'.repeat(limits.outputTailBytes + 10), 'ab', 'c'])
    tail.add(Buffer.from(chunk));
  const text = tail.endWithout([], 2 * limits.outputTailBytes);
  expect([text.length, text.slice(-4)]).toEqual([limits.outputTailBytes, '0abc']);
});
