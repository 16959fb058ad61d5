/**
 * The documentation site (ADR 0004). The pages are plain Markdown that also has to work on GitHub
 * and in a package, so this file adapts VitePress to the pages.
 */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitepress';
import { findLinks, slugify } from '../../scripts/markdown.ts';

const docs = fileURLToPath(new URL('..', import.meta.url));
const root = dirname(docs);
const publicDir = join(docs, 'node_modules/.cache/linked-files');

/** The index page is the only list of pages: its headings and links become the sidebar. */
function readSidebar() {
  const parts = [];
  let group;
  for (const line of readFileSync(join(docs, 'README.md'), 'utf8').split('\n')) {
    const [, level, heading] = /^(###?) (.*)/.exec(line) ?? [];
    const [, text, page] = /^- \[(.+?)\]\((.+?)\.md\)/.exec(line) ?? [];
    if (heading) {
      group = { text: heading, items: [], collapsed: level === '###' ? true : undefined };
      (level === '##' ? parts : parts.at(-1).items).push(group);
    } else if (page) group.items.push({ text, link: `/${page}` });
  }
  return parts;
}

/**
 * Pages link to examples and other files of the repository. The site serves copies of them as plain
 * text, so that it needs no public repository. Returns null if `target` is part of the site.
 */
function findCopy(target) {
  const isFolder = existsSync(target) && statSync(target).isDirectory();
  const source = isFolder ? join(target, 'README.md') : target;
  if (source.startsWith(docs) && /\.(md|svg|webp)$/.test(source)) return null;
  const suffix = source.endsWith('.svg') ? '' : '.txt';
  return { source, url: `/repository/${relative(root, source)}${suffix}` };
}

function copyLinkedFiles() {
  rmSync(publicDir, { recursive: true, force: true });
  const pages = readdirSync(docs, { recursive: true }).filter(
    (path) => path.endsWith('.md') && !path.startsWith('node_modules/'),
  );
  for (const page of pages)
    for (const { path } of findLinks(readFileSync(join(docs, page), 'utf8'))) {
      const copy = path && findCopy(join(docs, dirname(page), path));
      if (copy) cpSync(copy.source, join(publicDir, copy.url));
    }
}

function adaptMarkdown(markdown) {
  const { link_open: renderLink, code_inline: renderCode } = markdown.renderer.rules;
  markdown.renderer.rules.link_open = (tokens, index, options, env, renderer) => {
    const link = tokens[index];
    const [path, anchor = ''] = link.attrGet('href').split(/(?=#)/);
    if (env.path && !/^([a-z]+:|#)/.test(path)) {
      const target = join(dirname(env.path), path);
      const copy = findCopy(target);
      if (copy) {
        link.attrSet('href', copy.url);
        link.attrSet('target', '_blank');
      } else if (target === join(docs, 'README.md')) link.attrSet('href', `/${anchor}`);
    }
    return renderLink(tokens, index, options, env, renderer);
  };
  // Vue would evaluate {{ }} in inline code.
  markdown.renderer.rules.code_inline = (...args) =>
    renderCode(...args).replace('<code', '<code v-pre');
}

copyLinkedFiles();

export default defineConfig({
  title: 'Tendril',
  description: 'Run the same services at many sites, on small machines with unreliable links.',
  rewrites: { 'README.md': 'index.md' },
  cacheDir: 'node_modules/.cache/vitepress',
  // Examples mention local addresses, which are not pages.
  ignoreDeadLinks: 'localhostLinks',
  vite: { publicDir },
  markdown: {
    // Text such as <name> is a placeholder, not an element.
    html: false,
    attrs: { disable: true },
    anchor: { slugify },
    config: adaptMarkdown,
  },
  themeConfig: {
    sidebar: readSidebar(),
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        // Decision records describe the past, and would outrank the guides.
        _render: (source, env, markdown) =>
          env.relativePath.startsWith('adr/') ? '' : markdown.render(source, env),
      },
    },
  },
});
