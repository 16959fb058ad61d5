/** The held members in `tendril status`, which would otherwise just look offline. */

import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import type { StatusPart } from '../../../cli/feature.ts';
import { section } from '../../../cli/output/fields.ts';
import { printable } from '../../../cli/shell.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { heldNamesSchema } from '../core/schema.ts';

export async function readHeld({ transport }: ApiClient): Promise<StatusPart> {
  const response = await unlessForbidden(transport.json('GET', '/v1/restore/held'), null);
  const held = response ? accept(heldNamesSchema, response).items : [];
  if (held.length === 0) return { fields: {}, text: '' };
  const text = `${listNames(held)}\nSee what would change: ${transport.program} restore diff\n`;
  return { fields: { held }, text: section('Held after a restore', printable(text)) };
}
