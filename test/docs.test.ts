/** The generated pages match the code. To update them: `npx vitest run test/docs.test.ts -u`. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cliPage, errorsPage, limitsPage, protocolsPage } from '../scripts/generate-docs.ts';
import { sequenceDiagram } from '../scripts/protocol-diagram.ts';
import OLDEST from '../src/core/base/programs/oldest-versions.json' with { type: 'json' };
import { ERRORS } from '../src/core/model/errors.ts';
import { attempt } from '../src/features/micro-clouds/core/protocol/protocol.ts';
import { allLimits, limitsSource } from './rig/all-limits.ts';
import { ourFiles, root } from './tidy/source-files.ts';

test('docs/reference/cli.md has every command, each with an example', async () => {
  const page = await cliPage();
  const sections = page.split(/^## /m).slice(1);
  expect(sections.length).toBeGreaterThan(30);
  // A command with subcommands lists them instead.
  const withoutExample = sections.filter(
    (text) => !/^(Examples?|Commands|First steps):$/m.test(text),
  );
  expect(withoutExample).toEqual([]);
  await expect(page).toMatchFileSnapshot('../docs/reference/cli.md');
});

test('docs/reference/errors.md has every code', async () => {
  const page = errorsPage();
  for (const code of Object.keys(ERRORS)) expect(page).toContain(`| \`${code}\` |`);
  await expect(page).toMatchFileSnapshot('../docs/reference/errors.md');
});

test('docs/reference/limits.md has every limit that is not internal', async () => {
  const page = limitsPage(allLimits, limitsSource);
  const omitted = Object.keys(allLimits).filter((name) => !page.includes(`| \`${name}\` |`));
  expect(omitted).toHaveLength(limitsSource.match(/@internal\s+\*\//g)?.length ?? 0);
  expect(omitted.filter((name) => page.includes(`\`${name}\``))).toEqual([]);
  await expect(page).toMatchFileSnapshot('../docs/reference/limits.md');
});

test('docs/explanations/protocols.md draws the protocols', async () => {
  await expect(protocolsPage()).toMatchFileSnapshot('../docs/explanations/protocols.md');
});

test('the guides and package.json state the oldest versions that the code accepts', () => {
  const read = (path: string) => readFileSync(join(root, path), 'utf8');
  const guides = ourFiles().filter((path) =>
    /^(docs\/(?!adr).*|README|CONTRIBUTING)\.md$/.test(path),
  );
  const text = guides.map(read).join('\n');
  for (const [name, { reason, version }] of Object.entries(OLDEST)) {
    expect(text).toMatch(new RegExp(`^\\| ${name} ${version} or newer .* ${reason} \\|$`, 'm'));
    const stated = new Set(text.match(new RegExp(`(?<=\\b${name} )[\\d.]+(?= or newer)`, 'g')));
    expect([...stated]).toEqual([version]);
  }
  expect(JSON.parse(read('package.json')).engines.node).toBe(`>=${OLDEST.Node.version}`);
});

test('a diagram shows repeats and timeouts', () => {
  const protocol = [attempt(['a → b: ask+', 'b → a: answer'], ['a → b: stop'])];
  expect(sequenceDiagram(protocol)).toMatchInlineSnapshot(`
    "sequenceDiagram
      critical attempt
        a->>b: ask (can repeat)
        b->>a: answer
      option timeout
        a->>b: stop
      end"
  `);
});
