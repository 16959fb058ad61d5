/** The rules of S3 that SeaweedFS does not enforce, with a server that follows AWS's reference. */
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { hashOf } from './files.ts';
import { S3Storage } from './s3-storage.ts';

async function openBucket(respond: RequestListener): Promise<S3Storage> {
  const server = createServer(respond).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const keys = { accessKey: 'AKIAEXAMPLE', secretKey: 'the&secret' };
  return new S3Storage({ endpoint, bucket: 'locked', prefix: '', region: 'us-east-1', ...keys });
}

test('every upload has the checksum that Object Lock requires', async () => {
  const storage = await openBucket(async (request, response) => {
    const md5 = createHash('md5').update(await buffer(request));
    response.writeHead(request.headers['content-md5'] === md5.digest('base64') ? 200 : 400).end();
  });
  const folder = await mkdtemp(join(tmpdir(), 'tendril-s3-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const [localPath, pack] = [join(folder, 'pack'), randomBytes(200_000)];
  await writeFile(localPath, pack);
  const file = { localPath, bytes: pack.length, sha256: hashOf(pack) };
  for (const contents of [Buffer.alloc(0), pack, file])
    await expect(storage.write('key', contents)).resolves.toBeUndefined();
});

test("a refusal has the server's explanation, on one line and without the keys", async () => {
  const message = 'AKIAEXAMPLE with the&amp;secret\n may not &quot;delete&quot;';
  const storage = await openBucket((_request, response) => {
    response.writeHead(403).end(`<Error><Code>Denied</Code><Message>${message}</Message></Error>`);
  });
  await expect(storage.remove('key')).rejects.toMatchObject({
    code: 'backup_store_refused',
    message: expect.stringContaining('403 Denied: [key] with [key] may not "delete"'),
  });
});
