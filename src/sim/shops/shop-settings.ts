/**
 * Each shop's own payment key and tax rate. Both contain the name of their shop, and the simulated
 * cipher leaves secrets readable, so a search finds them wherever they are stored.
 *
 *  - shops/own-secrets-only: A till starts with the secret and the value of its own shop, and no
 *    box stores another shop's secret or value.
 */

import { sealSecret } from '../../core/kinds/secret/seal.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { SecretCipher } from '../../core/model/spec/secrets.ts';
import { sha256 } from '../../drivers/sha256.ts';
import { siteKind } from '../../services/sites/core/kind.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { ShopProgram } from './shop-host.ts';
import { SHOP_LABELS } from './shop-services.ts';
import type { ShopWorld } from './shop-world.ts';
import type { Site } from './site.ts';

const READABLE: SecretCipher = { seal: (text) => text, open: (text) => text, digest: sha256 };
const SETTING = /(?:key|vat)@([a-z-]+)@/g;

export function keyRequest({ name: site }: Site, edition: string): ClientRequest {
  const name = `payment-${site}`;
  const data = { PAYMENT_KEY: `key@${site}@${edition}` };
  const spec = sealSecret(name, { provides: 'payment', site, data }, READABLE);
  return { type: 'applyResource', kind: 'Secret', name, labels: {}, spec };
}

/** Also declares the Site, which confirms the label for boxes that join after the first. */
export function valueRequest({ name }: Site, edition: string): ClientRequest {
  const values = { VAT: `vat@${name}@${edition}` };
  return siteKind.applyRequest({ name, labels: SHOP_LABELS, spec: { values } });
}

export function checkSettings(world: ShopWorld, { assignment, box, settings }: ShopProgram): void {
  const own = shopsIn(settings.join()).filter((shop) => shop === box.site?.name);
  if (assignment.service !== 'till' || own.length === 2) return;
  const problem = `${assignment.id} starts on ${box.name} with [${settings}]`;
  world.fail(new SimulationFailure(`shops/own-secrets-only: ${problem}`));
}

/** Searches the disks of all boxes. */
export function findForeignSettings(world: ShopWorld): string[] {
  const decoder = new TextDecoder();
  const readable = (_: string, value: unknown) => {
    if (value instanceof Uint8Array) return decoder.decode(value);
    return value instanceof Map ? [...value] : value;
  };
  return world.sites.flatMap((site) =>
    site.boxes.flatMap((box) => {
      const shops = new Set(shopsIn(JSON.stringify(box.part.disk.content, readable)));
      const hasTill = world.programsAt(site, 'till').some((till) => till.box === box);
      // A box with a till must have its own settings, which shows that the search works.
      const isMissing = !shops.delete(site.name) && hasTill;
      return [
        ...(isMissing ? [`${box.name} stores no settings`] : []),
        ...[...shops].map((shop) => `${box.name} stores the settings of ${shop}`),
      ].map((problem) => `shops/own-secrets-only: ${problem}`);
    }),
  );
}

function shopsIn(text: string): string[] {
  return [...text.matchAll(SETTING)].map(([, shop = '']) => shop);
}
