/** Read README.md in this folder before you update a golden file. */
import { expect, test } from 'vitest';
import { generateManifestSchema } from '../../src/cli/manifest/json-schema.ts';
import { isForTests, sourceFiles } from '../tidy/source-files.ts';

test('the names of headers, container labels, routes and documents are unchanged', async () => {
  const NAME =
    /(?<=')(?:tendril[-./][\w./-]+|\/v1\/[\w/:.*-]+|[\w-]+\.(?:jsonl?|pem|sealed))(?=')/g;
  const names = sourceFiles()
    .filter((file) => /^src\/(?!sim|demo)/.test(file.path) && !isForTests(file))
    .flatMap(({ text }) => text.match(NAME) ?? []);
  await expect(`${[...new Set(names)].sort().join('\n')}\n`).toMatchFileSnapshot(
    'golden/names.txt',
  );
});

// Stored specs omit their defaults, so a new default would change existing services.
test('the fields, defaults and bounds of tendril/v1 manifests are unchanged', async () => {
  const lines = (generateManifestSchema().allOf ?? []).flatMap(({ if: _, then }) => {
    const { kind } = (then as RulesByName).properties as Record<string, RulesByName>;
    return listRules(String(kind?.const), then);
  });
  await expect(`${[...new Set(lines)].sort().join('\n')}\n`).toMatchFileSnapshot(
    'golden/manifests.txt',
  );
});

type RulesByName = Readonly<Record<string, unknown>>;

/** Flattens a JSON Schema to one line for each field, without the descriptions. */
function listRules(path: string, schema: unknown): string[] {
  if (typeof schema !== 'object' || schema === null) return [];
  const {
    properties = {},
    items,
    additionalProperties,
    anyOf,
    oneOf,
    ...rules
  } = schema as RulesByName;
  const text = JSON.stringify(rules, (key, value) => (key === 'description' ? undefined : value));
  return [
    ...(text === '{}' ? [] : [`${path} ${text}`]),
    ...Object.entries(properties as RulesByName).flatMap(([name, field]) =>
      listRules(`${path}.${name}`, field),
    ),
    ...listRules(`${path}[]`, items),
    ...listRules(`${path}.*`, additionalProperties),
    ...[anyOf, oneOf].flat().flatMap((option) => listRules(path, option)),
  ];
}
