import { expect, it } from 'vitest';
import { parseEnvFile } from './env-file.ts';
import { interpolate, interpolateAll } from './interpolate.ts';
import { ComposeFindings, Place } from './place.ts';
import { splitWords } from './split-words.ts';

const variables = { TAG: '1.4', EMPTY: '', HOST: 'db' };

it.each([
  ['web:$TAG', 'web:1.4'],
  [`web:\${TAG}-alpine`, 'web:1.4-alpine'],
  [`\${NONE:-latest} \${NONE-latest}`, 'latest latest'],
  [`\${EMPTY:-latest} \${EMPTY-latest}`, 'latest '],
  [`\${NONE:-http://\${HOST:-localhost}:80}`, 'http://db:80'],
  [`\${TAG:+tagged}\${EMPTY:+tagged}\${EMPTY+set}`, 'taggedset'],
  [`$$HOME $$\${TAG} 5$ $5`, `$HOME $1.4 5$ $5`],
  [`\${TAG:?needed}`, '1.4'],
])('interpolates %j', (text, expected) => {
  expect(interpolate(text, variables, () => expect.fail('all are set'))).toBe(expected);
});

it.each([
  [`\${NONE:?set it in .env}`, 'needs the variable NONE: set it in .env'],
  [`\${EMPTY:?}`, 'needs the variable EMPTY: it is not set'],
  [`a \${TAG/1/2}`, `"\${TAG/1/2}" is not a variable such as \${NAME}`],
  [`\${TAG`, 'is not a variable'],
  [`\${A:-`.repeat(20) + '}'.repeat(20), 'has too many nested variables'],
])('refuses %j', (text, message) => {
  expect(() => interpolate(text, variables, () => undefined)).toThrow(message);
});

it('refuses texts that grow without end', () => {
  const long = { LONG: 'x'.repeat(100_000) };
  expect(() => interpolate('$LONG '.repeat(20), long, () => undefined)).toThrow('is too long');
  const findings = new ComposeFindings();
  interpolateAll(Array(20).fill('$LONG'), long, new Place(findings));
  expect(findings.problems).toMatchObject([
    { field: '[10]', message: 'is too long after variable substitution' },
  ]);
});

it('names each missing variable once, and the field of each error', () => {
  const findings = new ComposeFindings();
  const value = { a: ['$NONE', '$NONE'], b: `\${X:?no}`, c: 1, d: null };
  expect(interpolateAll(value, {}, new Place(findings))).toEqual({ ...value, a: ['', ''], b: '' });
  expect(findings.notes.map(({ field }) => field)).toEqual(['a[0]']);
  expect(findings.problems.map(({ field }) => field)).toEqual(['b']);
});

it('reads files of variables', () => {
  const text = `# comment
PLAIN=some value # comment
HASH=a#b
export SINGLE='$TAG "x" # y'
DOUBLE="line\\n\${TAG} \\$TAG" # comment
LINES="one
two"
EMPTY=
NAME_ONLY
REUSED=\${PLAIN}!
ESCAPED='Let\\'s go'
`;
  expect(parseEnvFile(text, { TAG: '7' })).toEqual({
    PLAIN: 'some value',
    HASH: 'a#b',
    SINGLE: '$TAG "x" # y',
    DOUBLE: 'line\n7 $TAG',
    LINES: 'one\ntwo',
    EMPTY: '',
    REUSED: 'some value!',
    ESCAPED: "Let's go",
  });
});

it.each([
  ['npm  start', ['npm', 'start']],
  [`sh -c 'echo "$HOME" && ls'`, ['sh', '-c', 'echo "$HOME" && ls']],
  [`a "b \\"c\\" \\n" d\\ e f''g ''`, ['a', 'b "c" \\n', 'd e', 'fg', '']],
  ['', []],
])('splits %j into words', (text, words) => {
  expect(splitWords(text)).toEqual(words);
});

it.each([
  ['a && b', 'no shell interprets "&": write it as [sh, -c, "..."]'],
  ["it's", "has no closing '"],
])('does not split %j', (text, problem) => {
  expect(splitWords(text)).toEqual({ problem });
});
