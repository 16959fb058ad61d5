/**
 * Tendril has one thread, so work that grows faster than its input lets one request freeze a node
 * (ADR 0020).
 */
import { dirname, join } from 'node:path';
import { runInNewContext } from 'node:vm';
import type { Node } from 'oxc-parser';
import { check } from 'recheck';
import { expect, test } from 'vitest';
import { locationOf, type ParsedFile, parseFile, shippedFiles, textOf } from '../tidy/syntax.ts';

/** The analysis takes about 20 s of one core. */
const HANG_MS = 600_000;

const files = shippedFiles();

const fileWith = (text: string) => parseFile({ path: 'a.ts', text, code: text, imports: [] });

/** Evaluates an expression that consists of top-level constants. Throws for any other name. */
function evaluate(file: ParsedFile, node: Node): unknown {
  const builtIn: Record<string, unknown> = { RegExp, String };
  const scope = new Proxy(builtIn, {
    has: () => true,
    get: (_, name) =>
      typeof name === 'string' ? (builtIn[name] ?? findConstant(file, name)) : undefined,
  });
  const code = textOf(file, node).replaceAll(' as const', '');
  const run = runInNewContext(`(scope) => { with (scope) return (${code}); }`);
  return run(scope);
}

function findConstant(file: ParsedFile, name: string): unknown {
  for (const statement of file.program.body) {
    const own = statement.type === 'ExportNamedDeclaration' ? statement.declaration : statement;
    if (own?.type === 'VariableDeclaration' && own.kind === 'const')
      for (const { id, init } of own.declarations)
        if (init && textOf(file, id) === name) return evaluate(file, init);
    if (
      own?.type === 'ImportDeclaration' &&
      own.specifiers.some((one) => one.local.name === name)
    ) {
      const from = files.find(({ path }) => path === join(dirname(file.path), own.source.value));
      if (from) return findConstant(from, name);
    }
  }
  throw new Error(`${file.path} builds a regular expression from ${name}, which is not a constant`);
}

function regularExpressionsOf(file: ParsedFile): { at: string; pattern: RegExp }[] {
  return file.nodes.flatMap((node) => {
    const at = () => locationOf(file, node);
    if (node.type === 'Literal' && 'regex' in node)
      return { at: at(), pattern: new RegExp(node.regex.pattern, node.regex.flags) };
    const isCall = node.type === 'NewExpression' || node.type === 'CallExpression';
    if (!isCall || textOf(file, node.callee) !== 'RegExp') return [];
    // Taking its source checks the syntax of an expression, and never runs it.
    if (file.text.startsWith('.source', node.end)) return [];
    return { at: at(), pattern: evaluate(file, node) as RegExp };
  });
}

/** Without timeouts, recheck counts only steps, so its verdict does not depend on the load. */
const NO_TIMEOUTS = {
  timeout: null,
  seedingTimeout: null,
  incubationTimeout: null,
  attackTimeout: null,
};

/** Null if the time of a match is linear in its input. */
async function findAttack({ flags, source }: RegExp): Promise<string | null> {
  const hasLoop = /[*+]|,\}/.test(source);
  const hasRepeatedGroup = source.includes('){');
  if (!hasLoop && !hasRepeatedGroup) return null;
  const verdict = await check(source, flags, NO_TIMEOUTS);
  if (verdict.status === 'safe') return null;
  if (verdict.status === 'unknown') return `no verdict (${verdict.error.kind})`;
  return `${verdict.complexity.summary} for ${verdict.attack.pattern}`;
}

async function findSlowExpressions(searched: readonly ParsedFile[]): Promise<string[]> {
  const verdicts = new Map<string, string | null>();
  const slow: string[] = [];
  for (const { at, pattern } of searched.flatMap(regularExpressionsOf)) {
    const key = String(pattern);
    if (!verdicts.has(key)) verdicts.set(key, await findAttack(pattern));
    if (verdicts.get(key)) slow.push(`${at} ${key}: ${verdicts.get(key)}`);
  }
  return slow;
}

test('every regular expression takes linear time', { timeout: HANG_MS }, async () => {
  expect(files.flatMap(regularExpressionsOf).length).toBeGreaterThan(300);
  expect(await findSlowExpressions(files)).toEqual([]);
});

test('that check finds slow literals and slow expressions that are built from parts', async () => {
  const slow = ['/\\s*,\\s*/', '/^(a+)+$/', '/no .* found/', "new RegExp('^' + A + 'a' + A + '$')"];
  const file = fileWith(`const A = '[a.]*'; f(/^a+$/, ${slow.join(', ')});`);
  expect(await findSlowExpressions([file])).toHaveLength(slow.length);
  expect(() => regularExpressionsOf(fileWith('(name) => RegExp(name)'))).toThrow('not a constant');
});
