/** In `tendril status`: what would be lost with the root, and the members that are held. */

import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import type { StatusPart } from '../../../cli/feature.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { formatSectionLines, section } from '../../../cli/output/fields.ts';
import { printable } from '../../../cli/shell.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { heldNamesSchema } from '../core/schema.ts';
import { listRisks, readBackupStatus } from './backup-status.ts';

export async function readStatusPart(
  { transport }: ApiClient,
  { lineWidth }: Pick<CellContext, 'lineWidth'>,
): Promise<StatusPart> {
  const [response, backup] = await Promise.all([
    unlessForbidden(transport.json('GET', '/v1/restore/held'), null),
    unlessForbidden(readBackupStatus(transport), null),
  ]);
  const held = response ? accept(heldNamesSchema, response).items : [];
  const risks = backup?.protection.isRequired ? listRisks(backup) : [];
  const review = `${listNames(held)}\nSee what would change: ${transport.program} restore diff\n`;
  return {
    fields: { ...(held.length > 0 && { held }), ...(backup && { protection: backup.protection }) },
    text:
      (risks.length > 0
        ? section('Backups', printable(formatSectionLines(risks, lineWidth)))
        : '') + (held.length > 0 ? section('Held after a restore', printable(review)) : ''),
  };
}
