/** Generates the types of the API client from the OpenAPI document, with openapi-typescript. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

const HEADER =
  '// Generated from /openapi.json. To update: npx vitest run test/e2e/api-types.test.ts -u\n';
/** Shorter schemas are easier to read where they are used. */
const SHARED_MIN_LENGTH = 1_000;
/** Lines that are the same for every route, and that the client does not need. */
const BOILERPLATE = [
  /^ +(get|put|post|delete|options|head|patch|trace|header|cookie)\?: never;\n/gm,
  /^ +\/\*\* @(enum \{\w+\}|constant|description (Success|Error)) \*\/\n/gm,
  /^ +headers: \{\n +\[name: string\]: unknown;\n +\};\n/gm,
  /^ {8}parameters: \{\n +query\?: never;\n +path\?: never;\n +\};\n(?! +requestBody)/gm,
];

/**
 * Returns the contents of the generated file. Its hash covers the document and the types, so the
 * generator is installed and run only if either has changed since `previous` was generated.
 */
export async function generateApiTypes(openApiJson: string, previous: string): Promise<string> {
  const document = shareSchemas(mergeErrors(openApiJson));
  const withHeader = (types: string) => `${HEADER}// ${hash(document + types)}\n${types}`;
  if (withHeader(previous.split('\n').slice(2).join('\n')) === previous) return previous;

  const options = { cwd: join(import.meta.dirname, 'api-types'), maxBuffer: 2 ** 26 };
  await run('npm', ['install', '--no-save', '--ignore-scripts', '--no-audit'], options);
  // Without the flag, a request would have to include every field that has a default.
  const flags = ['--default-non-nullable=false'];
  const generator = run('node_modules/.bin/openapi-typescript', flags, options);
  generator.child.stdin?.end(document);
  const { stdout } = await generator;
  const types = BOILERPLATE.reduce((text, lines) => text.replace(lines, ''), stdout);
  return withHeader(types.slice(types.indexOf('export ')).replaceAll('    ', '  '));
}

/** All errors have one format, so one default response stands for every error status. */
function mergeErrors(json: string): string {
  return JSON.stringify(JSON.parse(json), (key, value) => {
    if (key !== 'responses' || !value[500]) return value;
    const successes = Object.entries(value).filter(([status]) => Number(status) < 400);
    return { ...Object.fromEntries(successes), default: { ...value[500], description: 'Error' } };
  });
}

/** The document repeats large schemas, such as the spec of a service. Each becomes a component. */
function shareSchemas(json: string): string {
  const counts = new Map<string, number>();
  const shared: Record<string, unknown> = {};
  const visit = (replace: (schema: object, name: string) => unknown, value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map((item) => visit(replace, item));
    const entries = Object.entries(value).map(([key, item]) => [key, visit(replace, item)]);
    const copy = Object.fromEntries(entries);
    const text = copy.type === 'object' ? JSON.stringify(value) : '';
    return text.length < SHARED_MIN_LENGTH ? copy : replace(copy, `Shared_${hash(text).slice(-8)}`);
  };
  const { components, paths, ...rest } = JSON.parse(json);
  visit((_schema, name) => counts.set(name, (counts.get(name) ?? 0) + 1), [components, paths]);
  const share = (schema: object, name: string) => {
    if (counts.get(name) === 1) return schema;
    shared[name] = schema;
    return { $ref: `#/components/schemas/${name}` };
  };
  const sharedPaths = visit(share, paths);
  const schemas = Object.assign({}, visit(share, components.schemas), shared);
  return JSON.stringify({ ...rest, paths: sharedPaths, components: { ...components, schemas } });
}

function hash(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
