/**
 * The fields of everything that Tendril stores or sends as JSON. Log entries and snapshots have
 * only types, so renaming a field would otherwise pass every test and break an upgrade.
 * Read README.md in this folder before you update a golden file.
 */
import { join } from 'node:path';
import { API, type Checker, SignatureKind, type Type } from 'typescript/sync';
import { expect, onTestFinished, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { isForTests, root, type SourceFile, sourceFiles } from '../tidy/source-files.ts';
import { ShapePrinter } from './shape-printer.ts';

/** Formats are found by these conventions, so that a new one is covered without being listed. */
const SCHEMA = /(?<=^(?:export )?(?:const|function) )\w+Schema\b/gm;
const STORED_TYPE = /(?<=^(?:export )?(?:interface|type) )(?:Stored|Canonical)\w+/gm;
const TO_JSON = /(?<=^ {2})toJSON(?=\(\).*\{$)/gm;

/** These files describe the formats of other programs, or data that never leaves the process. */
const NO_FORMATS = [
  /^src\/(sim|demo)\//,
  /^src\/adapters\/(memory|nftables|oidc|log-lines|docker\/engine)\//,
  /^src\/adapters\/(etcd\/(gateway|map)|docker\/container-(inspection|use)|native\/vm\/qmp)\.ts/,
  /^src\/(drivers\/replica\/restore-replica|cli\/shell)\.ts/,
];

function* findFormats(checker: Checker, { path, text }: SourceFile): Generator<[string, Type]> {
  const prefix = path.replace(/^src\/\w+\/|(core|node)\/|(\/schema)?\.ts$/g, '');
  const symbolAt = (at: number) => must(checker.getSymbolAtPosition(join(root, path), at), path);
  const valueAt = (at: number) => {
    const type = must(checker.getTypeOfSymbol(symbolAt(at)), path);
    const [call] = checker.getSignaturesOfType(type, SignatureKind.Call);
    return (call && checker.getReturnTypeOfSignature(call)) ?? type;
  };
  const fieldOf = (type: Type | undefined, name: string) => {
    const symbol = type && checker.getPropertyOfType(type, name);
    return symbol && checker.getTypeOfSymbol(symbol);
  };
  for (const { 0: name, index } of text.matchAll(SCHEMA)) {
    const input = fieldOf(fieldOf(valueAt(index), '_zod'), 'input');
    if (input) yield [`${prefix}/${name.replace(/Schema$/, '')}`, input];
  }
  for (const { 0: name, index } of text.matchAll(STORED_TYPE))
    yield [name, checker.getDeclaredTypeOfSymbol(symbolAt(index))];
  for (const { index } of text.matchAll(TO_JSON)) yield [`${prefix}/toJSON`, valueAt(index)];
}

test('the fields of stored and transmitted JSON are unchanged', { timeout: 600_000 }, async () => {
  const api = new API({ cwd: root });
  onTestFinished(() => api.close());
  const config = join(root, 'tsconfig.json');
  const project = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config);
  const { checker } = must(project, 'the project');
  const formats = sourceFiles()
    .filter((file) => file.path.startsWith('src/') && !isForTests(file))
    .filter(({ path }) => !NO_FORMATS.some((pattern) => pattern.test(path)))
    .sort((a, b) => (a.path < b.path ? -1 : 1))
    .flatMap((file) => [...findFormats(checker, file)]);
  const names = formats.map(([name]) => name);
  expect(names.filter((name, at) => names.indexOf(name) !== at)).toEqual([]);
  const shapes = new ShapePrinter(checker, new Map(formats)).print();
  await expect(shapes).toMatchFileSnapshot('golden/shapes.txt');
});
