/** Every page of the documentation can be found, and every reference to a page resolves. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findAnchors, findLinks } from '../../scripts/markdown.ts';
import { ourFiles, root } from './source-files.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const files = ourFiles();
const pages = files.filter((path) => path.endsWith('.md'));

function findPageNames(text: string): readonly string[] {
  return text.match(/\bdocs\/[\w/-]+\.md\b/g) ?? [];
}

test('links and headings are read as GitHub reads them', () => {
  const page = [
    '# The `up` command, 2.0',
    '## Again',
    '## Again',
    '[a](a.md#b) [c](#d) ![e](e.svg) [f](https://example.org) `[g](g.md)`',
    '```sh\n# [h](h.md)\n```',
  ].join('\n');
  expect([...findAnchors(page)]).toEqual(['the-up-command-20', 'again', 'again-1']);
  expect(findLinks(page)).toEqual([
    { path: 'a.md', anchor: 'b' },
    { path: '', anchor: 'd' },
    { path: 'e.svg', anchor: '' },
  ]);
});

test('every link leads to an existing file and heading', () => {
  const dead = pages.flatMap((page) =>
    findLinks(read(page))
      .filter(({ path, anchor }) => {
        const target = path === '' ? page : join(page, '..', path);
        if (!existsSync(join(root, target))) return true;
        return anchor !== '' && target.endsWith('.md') && !findAnchors(read(target)).has(anchor);
      })
      .map(({ path, anchor }) => `${page}: ${path}#${anchor}`),
  );
  expect(dead).toEqual([]);
});

test('docs/README.md lists every page, because the sidebar is generated from it', () => {
  const index = read('docs/README.md');
  const listed = [...index.matchAll(/^- \[.+?\]\((.+?)\)/gm)].map(([, path]) => `docs/${path}`);
  const guides = pages.filter((path) => /^docs\/(?!README\.md|adr\/|dashboard\/)/.test(path));
  expect(guides.filter((path) => !listed.includes(path))).toEqual([]);
});

test('every page that code or an example names exists', () => {
  const missing = files
    .filter((path) => /\.(tsx?|mjs|ya?ml|sh|wat)$|^CHANGELOG\.md$/.test(path))
    .flatMap((path) =>
      findPageNames(read(path))
        .filter((page) => !pages.includes(page))
        .map((page) => `${path}: ${page}`),
    );
  expect(missing).toEqual([]);
});

test('the packages contain every page that a message or a help text names', () => {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-docs-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const script =
    "import { copyDocs } from './scripts/packages/contents.mjs'; copyDocs(process.argv[1]);";
  execFileSync(process.execPath, ['--input-type=module', '--eval', script, folder], { cwd: root });

  // Users never see comments, so comments may also refer to design decisions.
  const comment = /^\s*(\/\*|\*|\/\/).*$/gm;
  const named = files
    .filter((path) => /^(src|web)\/.*(?<!\.test)\.tsx?$/.test(path))
    .flatMap((path) => findPageNames(read(path).replaceAll(comment, '')));
  expect(named).toContain('docs/reference/limits.md');
  expect(named.filter((page) => !existsSync(join(folder, page)))).toEqual([]);
});
