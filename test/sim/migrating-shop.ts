/** A till with a fixed port, and a migration that rejects a schema newer than its own version. */
import { must } from '../../src/core/base/assert.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import { WaveFleet } from './wave-fleet.ts';

export const DEADLINE_SECONDS = 20;
export const CHECKED = {
  health: { readiness: { command: ['check'], interval: '2s', threshold: 1 } },
};
export const WAVES = { rollout: { waves: [{ name: 'first', share: '50%' }] } };

export async function openShop(sites: string, common: object, policy = 'never') {
  const fleet = await WaveFleet.start(sites.split(' '), common, true);
  const dependsOn = [{ service: 'shop-db' }, { service: 'shop-migrate', condition: 'completed' }];
  fleet.own = {
    migrate: { restart: { policy } },
    till: { dependsOn, ports: [{ name: 'http', hostPort: 8080 }] },
  };
  const programsOf = (service: string) =>
    fleet.world.nodes.flatMap(({ host }) =>
      [...host.instances.values()]
        .filter(
          ({ assignment, id }) => assignment.service === service && host.running().includes(id),
        )
        .map(({ assignment, id }) => ({ host, id, version: assignment.spec.env.VERSION })),
    );
  const shop = {
    fleet,
    schemas: new Map(fleet.world.nodes.map(({ host }) => [host, 1])),
    /** The versions of the migration that have run to their end, in order. */
    migrated: [] as string[],
    /** While this is set, no migration ends. */
    isMigrationSlow: false,
    migrations: () => programsOf('shop-migrate').map(({ version }) => version),
    get schema() {
      return Math.max(...shop.schemas.values());
    },
    tills: () => programsOf('shop-till').map(({ version }) => version),
    async run(seconds = 15) {
      for (let step = 0; step < 2 * seconds; step++) {
        await fleet.run(0.5);
        for (const { host, id, version } of programsOf('shop-migrate')) {
          if (shop.isMigrationSlow) continue;
          shop.migrated.push(version ?? '');
          const schema = shop.schemas.get(host) ?? 1;
          host.exit(id, Number(version) < schema ? 1 : 0);
          shop.schemas.set(host, Math.max(schema, Number(version)));
        }
      }
    },
    async release(migrate: string, till: string, seconds?: number) {
      fleet.own.migrate = { ...fleet.own.migrate, command: ['migrate', migrate] };
      await fleet.release({ db: '1', migrate, till }, 0, ['db', 'migrate', 'till']);
      await shop.run(seconds);
    },
    /** Gives the site a new box, and restores a snapshot that `source` has just taken. */
    async restoreOnNewBox(site: string, source = site) {
      const boxAt = (path: string) =>
        must(
          fleet.world.nodes.find((one) => one.parent?.machine === path),
          path,
        );
      const old = boxAt(source);
      const application = `shop.${site.split('/').length}`;
      const releases = must(old.driver, 'an agent').core.migrated.releasesOf(application);
      await (source === site ? fleet.replace(site) : fleet.join(site));
      const box = boxAt(site);
      await fleet.world.until(() => box.driver !== null, 10_000, 'the new box starts');
      box.driver?.noteData({ type: 'dataReplaced', application, releases });
      shop.schemas.set(box.host, must(shop.schemas.get(old.host), 'a schema'));
    },
    async send(request: ClientRequest) {
      await fleet.send(request, 0);
      await shop.run();
    },
  };
  await shop.release('1', '1');
  return shop;
}
