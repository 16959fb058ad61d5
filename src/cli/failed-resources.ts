/** A section of `tendril status` for the resources of one kind that need a person. */
import type { ApiClient } from './api/api-client.ts';
import { unlessForbidden } from './api/unless-forbidden.ts';
import type { StatusPart } from './feature.ts';
import { resourceKind } from './kinds.ts';
import type { CellContext } from './output/columns.ts';
import { formatSectionLines, section } from './output/fields.ts';
import { printable } from './shell.ts';

/** `problemOf` returns an empty string for a resource without a problem. */
export async function readFailed<View extends { readonly name: string }>(
  client: ApiClient,
  { lineWidth }: Pick<CellContext, 'lineWidth'>,
  { field, kind, title }: Readonly<Record<'field' | 'kind' | 'title', string>>,
  problemOf: (view: View) => string,
): Promise<StatusPart> {
  const all = await unlessForbidden(client.resources(resourceKind(kind)), []);
  // The cast is safe, because the client has parsed the response with the kind's schema.
  const failed = (all as readonly object[] as readonly View[]).flatMap((view) => {
    const reason = problemOf(view);
    return reason ? { name: view.name, reason } : [];
  });
  const lines = failed.map(({ name, reason }) => printable(`${name}: ${reason}`));
  const text = lines.length > 0 ? section(title, formatSectionLines(lines, lineWidth)) : '';
  return { fields: { [field]: failed }, text };
}
