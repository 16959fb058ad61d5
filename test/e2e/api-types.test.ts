/** To update the types of the API client: `npx vitest run test/e2e/api-types.test.ts -u`. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { generateApiTypes } from '../../scripts/generate-api-types.ts';
import { startDeployment } from '../rig/deployment.ts';
import { rawRequest } from '../rig/raw-request.ts';

const TYPES = join(import.meta.dirname, '../../library/tendril-api-schema.d.mts');

test("the client's types match the OpenAPI document of a real root", async () => {
  const edge = await startDeployment({});
  onTestFinished(() => edge.close());
  const { caPem, server, token } = await edge.target('root');
  const { text } = await rawRequest(`${server}/openapi.json`, { caPem: caPem ?? '', token });
  const types = await generateApiTypes(text, await readFile(TYPES, 'utf8'));
  await expect(types).toMatchFileSnapshot(TYPES);
}, 600_000);
