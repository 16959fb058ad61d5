/**
 * Reads the addresses and firewall rules of running instances. The parent does not know them, and
 * without them closed ports would open, so each of these documents has a spare copy.
 */
import type * as z from 'zod/mini';
import { extensible } from '../../../core/model/compatibility.ts';
import {
  type DocumentComponents,
  readOrDiscardCopy,
} from '../../../drivers/agent/damaged-documents.ts';
import { restoreFromSpare, warnOfRestored } from '../../../ports/spare-copies.ts';

/** Returns null if there is no such document, or if its spare is damaged too. */
export async function readNetworkDocument<Value>(
  components: DocumentComponents,
  name: string,
  schema: z.ZodMiniType<Value>,
): Promise<Value | null> {
  const parse = (text: string) => extensible(schema).parse(JSON.parse(text));
  if (await restoreFromSpare(components.store, name, parse))
    warnOfRestored(components.logger, name);
  return readOrDiscardCopy(components, name, parse);
}
