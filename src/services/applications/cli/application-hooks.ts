/** What `apply`, `delete` and `describe` do for an application. */
import type { ResourceHooks } from '../../../cli/feature.ts';
import { waitUntilDeleted } from '../../../cli/wait-stopped.ts';
import { waitForApplication } from './wait-for-application.ts';

export const hooks: ResourceHooks = {
  async waitUntilApplied({ client, shell }, names, timeoutMs) {
    const lines: string[] = [];
    for (const name of names) lines.push(await waitForApplication(client, shell, name, timeoutMs));
    return lines;
  },
  async waitUntilDeleted({ client, shell }, names, timeoutMs) {
    const members = (await client.services()).flatMap(({ application = '', isDeleted, name }) =>
      isDeleted && names.includes(application) ? name : [],
    );
    await waitUntilDeleted(client, shell, members, timeoutMs);
  },
};
