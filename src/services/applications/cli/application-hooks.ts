/** What `apply`, `delete` and `describe` do for an application. */

import type { ResourceHooks } from '../../../cli/feature.ts';
import { shownVolume } from '../../../cli/namespaces.ts';
import { waitUntilDeleted } from '../../../cli/wait-stopped.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import { describeData } from '../../../data/cli/undo-offers.ts';
import { readApplication } from './application-client.ts';
import { formatApplication } from './format-application.ts';
import { waitForApplication } from './wait-for-application.ts';

export const hooks: ResourceHooks = {
  async describe(client, name, context) {
    const [view, volumes, events] = await Promise.all([
      readApplication(client, name),
      client.volumes(),
      client.events(),
    ]);
    // A site lists the volumes of its parent's applications with their level, as in `shop.1/data`.
    const owners = [view, ...view.services].map(
      (one) => `${splitServiceKey(one.name).name}${view.level ? `.${view.level}` : ''}/`,
    );
    const own = volumes.filter((volume) => owners.some((owner) => volume.name.startsWith(owner)));
    const offers = await describeData(client, view, context.nowMs);
    const names = own.map((volume) => shownVolume(volume.name, volumes, context.namespace));
    return formatApplication(view, names, events, context) + offers;
  },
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
