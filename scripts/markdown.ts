/** Reads links and headings from Markdown, for the documentation site and its link check. */

export interface PageLink {
  /** Relative to the page. Empty for a link within the page. */
  readonly path: string;
  /** Without the `#`. Empty if the link has none. */
  readonly anchor: string;
}

/** Returns the targets of a page's links and images, except absolute URLs. */
export function findLinks(page: string): readonly PageLink[] {
  const prose = removeCodeBlocks(page).replaceAll(/`[^`\n]*`/g, '');
  return [...prose.matchAll(/\]\((?![a-z]+:)([^)#\s]*)#?([^)\s]*)[^)]*\)/g)].map(
    ([, path = '', anchor = '']) => ({ path, anchor }),
  );
}

/** Returns the anchors of a page's headings. Repeated headings end in -1, -2 and so on. */
export function findAnchors(page: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const [, heading = ''] of removeCodeBlocks(page).matchAll(/^#+ (.*)$/gm)) {
    const slug = slugify(heading.replaceAll(/\]\([^)]*\)/g, ''));
    let anchor = slug;
    for (let repeat = 1; anchors.has(anchor); repeat++) anchor = `${slug}-${repeat}`;
    anchors.add(anchor);
  }
  return anchors;
}

/** Follows GitHub's rules, so that a link works both in the repository and on the site. */
export function slugify(heading: string): string {
  return heading
    .trim()
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
}

function removeCodeBlocks(page: string): string {
  return page.replaceAll(/^ *```[\s\S]*?^ *```/gm, '');
}
