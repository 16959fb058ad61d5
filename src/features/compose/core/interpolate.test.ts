import { expect, it } from 'vitest';
import { INVALID_BYTE } from '../../../core/model/file-tree.ts';
import { interpolate } from './interpolate.ts';
import { splitWords } from './split-words.ts';
import { convert } from './testing/convert.ts';
import { createScope } from './variables.ts';

const shell = { TAG: '1.4', EMPTY: '', HOST: 'db', LONG: 'x'.repeat(100_000) };
const variables = createScope({ shell }, new Set()).get;

it.each([
  ['web:$TAG', 'web:1.4'],
  [`web:\${TAG}-alpine`, 'web:1.4-alpine'],
  [`\${NONE:-latest} \${NONE-latest}`, 'latest latest'],
  [`\${EMPTY:-latest} \${EMPTY-latest}`, 'latest '],
  [`\${NONE:-http://\${HOST:-localhost}:80}`, 'http://db:80'],
  [`\${TAG:+tagged}\${EMPTY:+tagged}\${EMPTY+set}`, 'taggedset'],
  [`$$HOME $$\${TAG} 5$ $5`, `$HOME $1.4 5$ $5`],
  [`\${NONE:-{a: {b}}}!`, '{a: {b}}!'],
  [`\${TAG:?needed}`, '1.4'],
])('interpolates %j', (text, expected) => {
  expect(interpolate(text, variables)).toEqual({ text: expected, unset: [] });
});

it.each([
  [`\${NONE:?set it in .env}`, 'needs the variable NONE: set it in .env'],
  [`\${EMPTY:?}`, 'needs the variable EMPTY: it is not set'],
  [`a \${TAG/1/2}`, `"\${TAG/1/2}" is not a variable such as \${NAME}`],
  [`\${TAG`, 'is not a variable'],
  [`\${A:-`.repeat(20) + '}'.repeat(20), 'has too many nested variables'],
])('refuses %j', (text, message) => {
  expect(() => interpolate(text, variables)).toThrow(message);
});

it('refuses strings that grow without end', () => {
  expect(() => interpolate('$LONG '.repeat(20), variables)).toThrow('is too long');
  const text = `services: { a: { image: a, command: [${Array(100).fill('$LONG')}] } }`;
  expect(convert(text, {}, { variables: { shell } }).problems).toEqual([
    expect.stringContaining('1 services.a.command[83]: the project is too large'),
  ]);
});

it('names each missing variable once, and the field of each error', () => {
  expect(convert('services: { a: { image: a, command: [$NONE, $NONE] } }').notes).toEqual([
    '1 services.a.command[0]: the variable NONE is not set, so its value is empty',
  ]);
  expect(convert(`services: { a: { image: "\${X:?no}" } }`).problems).toEqual([
    '1 services.a.image: needs the variable X: no',
  ]);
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
TAG
COLON: yes
REUSED=\${PLAIN}!
ESCAPED='Let\\'s go'
`;
  const compose = 'services: { a: { image: a, env_file: a.env } }';
  expect(convert(compose, { 'a.env': 'A=1\n\nB="open' }).problems).toEqual([
    'a.env:3 : expected NAME=value, with matching quotes',
  ]);
  const { specs } = convert(compose, { 'a.env': text }, { variables: { shell: { TAG: '7' } } });
  expect(specs['shop-a']?.env).toEqual({
    TAG: '7',
    COLON: 'yes',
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

const readEnv = (text: string) =>
  convert('services: { a: { image: a, env_file: a.env } }', { 'a.env': text });

// The values are those of `docker compose config`.
it.each([
  ['GRÖSSE=1\n名前=2', { GRÖSSE: '1', 名前: '2' }],
  [String.raw`A="\a\b\f\n\r\t\v"`, { A: '\x07\b\f\n\r\t\v' }],
  [String.raw`A="\0101|\0|\012|\0777|\0377|\01234"`, { A: String.raw`A|\|\12|\777|ÿ|S4` }],
  [String.raw`A="\x41\c\'\\n\101"`, { A: String.raw`\x41\c\'\n\101` }],
  ['A=\xa0x\x85\n\xa0B\xa0=\u3000x\u3000\nC=\f\v"x"', { A: 'x', B: '\u3000x', C: 'x' }],
  ['\ufeffA=1\r\nB\r\n=====\r\nC=1\r2\r\n', { A: '1', C: '1\r2' }],
  [`# ${INVALID_BYTE}\0\nA=1 # ${INVALID_BYTE}\nB="2" # ${INVALID_BYTE}`, { A: '1', B: '2' }],
])('reads %j as Docker Compose does', (text, env) => {
  const { notes, problems, specs } = readEnv(text);
  expect([...problems, ...notes]).toEqual([]);
  expect(specs['shop-a']?.env).toEqual(env);
});

it('names the line and the encoding of text that is not UTF-8', () => {
  const { notes, specs } = readEnv(`A="1\n2"\nB=gr${INVALID_BYTE}n`);
  expect(specs['shop-a']?.env).toMatchObject({ B: 'gr\ufffdn' });
  expect(notes).toEqual([expect.stringContaining('a.env:3 : the value of B is not UTF-8')]);
  for (const line of [`GR${INVALID_BYTE}SSE=1`, 'A\0=\x001\0'])
    expect(readEnv(`\n${line}`).problems).toEqual([
      'a.env:2 : is not UTF-8 text: save the file as UTF-8',
    ]);
});

it.each([
  [String.raw`A="\0000KEY\0000"`, 'the value of A contains a NUL character'],
  ["A='\0KEY\0'", 'the value of A contains a NUL character'],
  ['A= "open', 'expected NAME=value, with matching quotes'],
])('refuses %j in a file of variables', (text, message) => {
  expect(readEnv(text).problems).toEqual([`a.env:1 : ${message}`]);
});

it.each([
  ['npm  start', ['npm', 'start']],
  [`sh -c 'echo "$HOME" && ls'`, ['sh', '-c', 'echo "$HOME" && ls']],
  [`a "b \\"c\\" \\n" d\\ e f''g ''`, ['a', 'b "c" n', 'd e', 'fg', '']],
  ['', []],
])('splits %j into words', (text, words) => {
  expect(splitWords(text)).toEqual({ words });
});

it.each([
  ['a && b', { words: ['a'], stoppedAt: '&' }],
  ['a 2>b', { words: ['a'], stoppedAt: '>' }],
  ["it's", { words: ['it'], stoppedAt: "'" }],
])('stops early in %j', (text, expected) => {
  expect(splitWords(text)).toEqual(expected);
});
