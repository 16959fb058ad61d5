/**
 * A later release may add fields, and this release has to read its messages and, after a rollback,
 * its files. A schema is strict as soon as any of its parts is, which is easy to overlook.
 */
import { expect, test } from 'vitest';
import { isForTests, type SourceFile, sourceFiles } from '../tidy/source-files.ts';

/** These files parse what a person has written, where an unknown field is a typing error. */
const READ_USER_INPUT = [
  /^src\/features\/custom-kinds\/node\/json-schema\.ts$/,
  /\/cli\//,
  /^src\/(sim|demo|features\/compose)\//,
  /\/(os-meter\/load-file|tasks\/core\/task|update-locks\/node\/lock-routes)\.ts$/,
];

const RELAXED = /(tolerant|extensible)\(\w+\)/g;

const files = new Map(sourceFiles().map((file) => [file.path, file]));

/** Follows a constant to its definition, and from there to the constants that it is built from. */
function isStrict(file: SourceFile, name: string, seen = new Set<string>()): boolean {
  if (seen.has(`${file.path} ${name}`)) return false;
  seen.add(`${file.path} ${name}`);
  const definition = new RegExp(`^(?:export )?const ${name}\\b[^=]*=([^]*?);\\n(?=\\S|$)`, 'm');
  const imported = file.imports.flatMap(({ target }) => files.get(target) ?? []);
  const exporters = imported.filter(({ code }) => code.includes(`export const ${name}`));
  const owner = [file, ...exporters].find(({ code }) => definition.test(code));
  const code = definition.exec(owner?.code ?? '')?.[1]?.replace(RELAXED, '');
  if (!owner || !code || /^\s*(tolerant|extensible)\(/.test(code)) return false;
  if (code.includes('strictObject')) return true;
  return (code.match(/(?<![\w.])[a-z]\w+\b(?!:)|(?<=\.\.\.)\w+/g) ?? []).some((part) =>
    isStrict(owner, part, seen),
  );
}

function findStrictReads(file: SourceFile): string[] {
  const reads =
    /\w+(?=\)*\.(?:safeParse|parse)\((?!\{))|(?<=\b(?:validate|z\.parse|z\.safeParse)\()\w+/g;
  const code = file.code.replace(RELAXED, '');
  return [...new Set(code.match(reads))].filter((name) => isStrict(file, name));
}

test('what another release may have written is parsed with extensible() or tolerant()', () => {
  const strictReads = [...files.values()]
    .filter((file) => file.path.startsWith('src/') && !isForTests(file))
    .filter(({ path }) => !READ_USER_INPUT.some((pattern) => pattern.test(path)))
    .flatMap((file) => findStrictReads(file).map((name) => `${file.path}: ${name}`));
  expect(strictReads).toEqual([]);
});

test('a strict part is found inside a schema that is not strict itself', () => {
  const code = [
    'const part = z.strictObject({});',
    'const whole = z.object({ items: z.array(part) });',
    'const relaxed = tolerant(whole);',
    'z.array(whole).parse(json);',
    'relaxed.parse(json);',
  ].join('\n');
  expect(findStrictReads({ path: 'example.ts', text: code, code, imports: [] })).toEqual(['whole']);
});
