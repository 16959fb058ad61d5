/** The process that applies a commit, with the test in the place of the leader. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { CliRig } from '../../../cli/testing/cli-rig.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { ApplyJob } from '../core/apply-messages.ts';

const WORD = 'x'.repeat(limits.commandWordBytes);
const EMPTY_LIST = { status: 200, text: '{"items":[]}' };
const NOT_FOUND = {
  status: 404,
  text: JSON.stringify({ error: { code: 'not_found', message: 'shop', hint: '', details: [] } }),
};

const manifestsWith = (words: number) => `
apiVersion: tendril/v1
kind: Application
metadata: { name: shop }
---
apiVersion: tendril/v1
kind: Service
metadata: { name: web }
spec:
  runtime: process
  command: [echo, &word ${WORD}${', *word'.repeat(words - 1)}]
`;

it('sends the leader no request that YAML aliases have expanded beyond the limit', async () => {
  const rig = await CliRig.open();
  onTestFinished(() => rig.close());
  const job: ApplyJob = {
    name: 'shop',
    folder: rig.directory,
    files: ['shop.yaml'],
    commit: { id: 'a'.repeat(40), author: 'Ada', subject: 'Add the shop' },
    digestKey: 'key',
    knownDigest: undefined,
  };
  const apply = async (words: number) => {
    await writeFile(join(rig.directory, 'shop.yaml'), manifestsWith(words));
    // The job asks for the services, the application and the volumes.
    const stdin = [job, EMPTY_LIST, NOT_FOUND, EMPTY_LIST]
      .map((message) => `${JSON.stringify(message)}\n`)
      .join('');
    return (await rig.run('git _apply', { stdin })).stdout;
  };
  const wordsAtLimit = limits.requestBodyBytes / WORD.length;
  expect((await apply(wordsAtLimit - 1)).includes(WORD)).toBe(true);
  const refused = await apply(wordsAtLimit);
  expect(refused.includes(WORD)).toBe(false);
  expect(refused).toContain('the manifests of this commit');
});
