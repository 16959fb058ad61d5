import { expect, test } from 'vitest';
import { StreamBroken } from '../../../cli/api/failures.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import type { Shell } from '../../../cli/shell.ts';
import { VolumeClient } from './volume-client.ts';

test("a transfer that breaks off names the site, and not the root's address", async () => {
  const transport = {
    async *stream() {
      yield Buffer.of(0x1f);
      throw new StreamBroken('https://root:7443', null);
    },
  } as unknown as ApiTransport;
  const client = new VolumeClient({} as Shell, transport, { name: 'db/data', on: 'ulm' });
  await expect(Array.fromAsync(client.readFiles({ format: 'export' }))).rejects.toThrow(
    'the transfer of db/data from ulm broke off',
  );
});
