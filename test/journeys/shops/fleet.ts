/**
 * The life of the boxes, from a blank card to a theft. The operator works only at the root. The
 * test enters a box only to observe it, or as the thief.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import type { ActiveAlert } from '../../../src/core/model/views/active-alert.ts';
import type { SystemdBox } from '../../rig/systemd-box.ts';
import { until } from '../../rig/until.ts';
import { PORT, routerOf } from './chain.ts';
import { cutLink } from './faults.ts';
import { type FleetImage, flashBox, prepareImage } from './fleet-image.ts';
import { checkProperties, type Journey } from './journey.ts';
import { BOXES, type BoxName, PROJECT, SERVICES, SITES } from './layout.ts';
import { readEvidence, waitForAlert, waitForOutages, waitForSales } from './properties.ts';
import { keepReceipts, LOST_SITE, listCopies, recoveryKeyOf, restoreData } from './recovery.ts';
import { Thief } from './thief.ts';

const OTHER_SITES = SITES.filter((site) => site !== LOST_SITE);
const SPARE_SERIAL = 'sn-spare';
const CONNECTS = expect.stringContaining('/mqtt gives 101');
/** Until it is revoked too, the image's token downloads Tendril and waits for an approval. */
const DOWNLOADS = expect.stringMatching(/^GET \/v1\/install\/packages\/x1 gives 400 to token/);
const ONLY_WAITS = [DOWNLOADS, '/v1/enrol 200 {"approval":null}'];

const serialOf = (box: BoxName) => `sn-${box}`;

/** Needs the Compose project, with its data in volumes. */
export async function runFleet(journey: Journey): Promise<void> {
  await journey.chain.openRoot();
  const thief = new Thief(await journey.chain.listRoutes(), serialOf(LOST_SITE));
  const fleet = new ShopFleet(journey, await prepareImage(journey), thief);
  try {
    for (const step of ['enrol', 'rebootAndCutPower', 'rotate', 'loseBox'] as const) {
      journey.timeline.note(`STEP ${step}`);
      await fleet[step]();
      await checkProperties(journey);
      journey.monitor.revokePermits();
    }
  } catch (error) {
    await fleet.saveJournals();
    throw error;
  }
}

class ShopFleet {
  readonly #journey: Journey;
  readonly #image: FleetImage;
  readonly #thief: Thief;
  readonly #boxes = new Map<BoxName, SystemdBox>();

  constructor(journey: Journey, image: FleetImage, thief: Thief) {
    this.#journey = journey;
    this.#image = image;
    this.#thief = thief;
  }

  /** The boxes boot one at a time, so that they do not slow each other down. */
  async enrol(): Promise<void> {
    const { application, chain, timeline } = this.#journey;
    application.serialOf = serialOf;
    await application.declare();
    for (const service of SERVICES) await application.release(service);
    for (const site of SITES) {
      for (const name of BOXES[site]) await chain.network.addBehind(routerOf(site), name);
      await this.#plugIn(site, serialOf(site));
      const startMs = performance.now();
      await waitForSales(this.#journey, [site]);
      const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
      const figure = `${site}: ${seconds} s from the first boot to the first sale`;
      timeline.note(figure);
      process.stdout.write(`${figure}\n`);
      await this.#tendril(`site report-interval ${site} 1s`);
    }
    await this.#plugIn('jena-2', serialOf('jena-2'));
    await chain.tendril('node', 'approve', serialOf('jena-2'), '--site=jena', '--name=jena-2');
  }

  async rebootAndCutPower(): Promise<void> {
    const { monitor } = this.#journey;
    const serial = 'cat /sys/firmware/devicetree/base/serial-number';
    expect(await this.#tendril(`node shell jena/jena-2 -- ${serial}`)).toBe('sn-jena-2\0');
    monitor.permit(({ box }) => box === 'graz');
    await this.#tendril('node reboot graz/graz --timeout 3m');
    expect(this.#box('graz').boots).toBe(2);
    await this.#cutPower(LOST_SITE);
    this.#box(LOST_SITE).powerOn();
  }

  /** Follows docs/how-to/disaster-recovery.md. The monitor permits no instance to stop. */
  async rotate(): Promise<void> {
    const { chain, faults, timeline } = this.#journey;
    for (const name of [PROJECT, 'reports'])
      await this.#tendril(`volume snapshot ${name} --on ${LOST_SITE}`);
    await this.#thief.copy(this.#box(LOST_SITE));
    expect(await this.#thief.listOpenRoutes(chain.rootPort)).toContainEqual(CONNECTS);
    const cut = cutLink('graz');
    timeline.note('FAULT cut link (graz)');
    faults.add(cut);
    await cut.strike(this.#journey);
    await waitForOutages(this.#journey);

    await this.#tendril(`backup setup --key ${recoveryKeyOf(this.#journey)} --to jena`);
    await this.#tendril('authority rotate');
    await this.#waitForRotation(['graz']);
    await waitForSales(this.#journey, SITES);
    // A connection that outlasted the cut would spare the site its handshake with the new CA.
    await timeline.retry('graz gives up its connection', async () => {
      const last = await this.#box('graz').run('journalctl', '-rn1', '--grep="link to parent"');
      expect(last).toContain('"connected":false');
    });
    timeline.note('HEAL cut link (graz)');
    await cut.heal(this.#journey);
    faults.delete(cut);
    await this.#waitForRotation([]);
    const open = await this.#thief.listOpenRoutes(chain.rootPort);
    expect(open, `the files from before the rotation open [${open}]`).toEqual([DOWNLOADS]);
  }

  /** Follows docs/how-to/lost-boxes.md. Only the sales after the last snapshot are excused. */
  async loseBox(): Promise<void> {
    const { application, chain, timeline } = this.#journey;
    const sold = readEvidence(this.#journey, LOST_SITE, 'receipts').length;
    // `reports` is restored from its snapshot before the rotation.
    await this.#tendril(`volume snapshot ${PROJECT} --on ${LOST_SITE}`);
    await timeline.retry('the root has copies of both snapshots', async () =>
      must((await listCopies(this.#journey))[1], 'a second copy'),
    );
    await this.#thief.copy(this.#box(LOST_SITE));
    timeline.note(`THEFT of ${this.#thief.certificates.map(({ label }) => label).join(', ')}`);
    await this.#revoke();
    await this.#expectLockedOut(chain.rootPort, ONLY_WAITS);
    // The thief even gets past the routers of the other shops.
    for (const site of OTHER_SITES)
      await this.#expectLockedOut(await chain.network.entranceToLoopback(site, PORT), []);

    await this.#cutPower(LOST_SITE);
    keepReceipts(this.#journey, sold);
    await this.#tendril(`site replace ${LOST_SITE}`);
    await this.#expectLockedOut(chain.rootPort, ONLY_WAITS);
    await waitForAlert(this.#journey, 'SiteContested', LOST_SITE);
    application.serialOf = undefined;
    await application.changeSettings(LOST_SITE);
    await this.#plugIn(LOST_SITE, SPARE_SERIAL);
    await chain.tendril('node', 'approve', SPARE_SERIAL, '--name', LOST_SITE);
    await restoreData(this.#journey);
    await this.#tendril(`token revoke ${this.#image.enrolmentToken.split('.')[2]}`);
    await this.#expectLockedOut(chain.rootPort, []);
    await timeline.waitFor("the alert about the thief's claim resolves", async () =>
      (await chain.tryList<ActiveAlert>('active-alerts'))
        .filter(({ type }) => type === 'SiteContested')
        .map(({ summary }) => summary),
    );
  }

  async saveJournals(): Promise<void> {
    for (const [name, box] of this.#boxes) {
      const journal = await box.run('journalctl', '--output=short-precise').catch(String);
      writeFileSync(join(dirname(this.#journey.evidence), `${name}.log`), journal);
    }
  }

  #waitForRotation(expected: readonly string[]): Promise<void> {
    return this.#journey.timeline.retry(`the rotation waits only for [${expected}]`, async () => {
      const status = await this.#tendril('authority status -o json');
      const pending = expected.map((name) => ({ name }));
      expect(JSON.parse(status), status).toMatchObject({ generation: 2, pending });
    });
  }

  /** Revokes the site while the thief has a tunnel, and the operator has a shell on the box. */
  async #revoke(): Promise<void> {
    const { chain, timeline } = this.#journey;
    const open = await this.#thief.listOpenRoutes(chain.rootPort);
    timeline.note(`before the revocation: ${open.join(', ')}`);
    for (const route of ['/mqtt', '/v1/renew', '/v1/children/blobs', '/v1/children/backups'])
      expect(open.join()).toContain(route);
    const tunnels = await this.#thief.openTunnels(chain.rootPort);
    let isShellOpen = true;
    const shell = `node shell ${LOST_SITE}/${LOST_SITE} -- flock /run/shell sleep 1d`;
    this.#tendril(shell).catch(() => {
      isShellOpen = false;
    });
    await until('the shell runs', () => existsSync(`${this.#box(LOST_SITE).root}/run/shell`), 0);
    const countTunnels = () => tunnels.filter(({ readable }) => readable).length;
    expect([countTunnels(), isShellOpen]).toEqual([1, true]);

    const held = await this.#tendril(`site revoke ${LOST_SITE}`);
    expect(held.match(/payment-\w+/g)).toEqual([`payment-${LOST_SITE}`]);
    await until('the revocation closes the tunnel', () => countTunnels() === 0, 0);
    await until('the revocation closes the stream of the shell', () => !isShellOpen, 0);
  }

  /** sites/revoked-opens-nothing */
  async #expectLockedOut(port: number, allowed: readonly unknown[]): Promise<void> {
    this.#journey.timeline.note('the thief tries every credential');
    const open = await this.#thief.listOpenRoutes(port);
    open.push(...(await this.#thief.listAdmissions(port)));
    expect(open, `the stolen files open [${open.join('\n')}]`).toEqual(allowed);
  }

  async #plugIn(name: BoxName, serial: string): Promise<void> {
    const box = await flashBox(this.#journey, this.#image, { name, serial });
    this.#boxes.set(name, box);
    this.#journey.timeline.note(`BOOT ${serial}`);
    box.powerOn();
  }

  async #cutPower(name: BoxName): Promise<void> {
    this.#journey.timeline.note(`FAULT power cut (${name})`);
    await this.#box(name).powerOff();
    this.#journey.monitor.scan();
  }

  #box(name: BoxName): SystemdBox {
    return must(this.#boxes.get(name), `the box ${name}`);
  }

  #tendril(words: string): Promise<string> {
    return this.#journey.chain.tryTendril(...words.split(' '));
  }
}
