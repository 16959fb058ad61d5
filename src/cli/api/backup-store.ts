import * as z from 'zod/mini';
import { accept } from './accept.ts';
import type { ApiClient } from './api-client.ts';

const storeListSchema = z.object({
  items: z.array(z.object({ spec: z.object({ s3: z.optional(z.unknown()) }) })),
});

/** Whether the orchestrator stores backups in a folder, which its replicas do not share. */
export async function isStoreLocal(client: ApiClient): Promise<boolean> {
  const { items } = accept(storeListSchema, await client.transport.json('GET', '/v1/backupstores'));
  return items[0] ? !items[0].spec.s3 : (await client.status()).parent === null;
}
