/** Releases of the Compose project as commits, which the root fetches after a webhook. */
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { GitSourceView } from '../../../src/features/git/core/schema.ts';
import type { FleetPlan } from '../../../src/features/plans/core/schema.ts';
import { type GitRepository, type GitServer, sendPushEvent } from '../../rig/git-server.ts';
import { COMPOSE_FILES } from './compose-project.ts';
import type { Journey } from './journey.ts';
import { HQ, PROJECT } from './layout.ts';

export const TEST_SHOP = 'graz';

const ROLLOUT = {
  waves: [
    { name: 'test', sites: `shop=${TEST_SHOP}`, soak: '5s' },
    { name: 'shops', maxFailed: '50%' },
  ],
  onFailure: 'rollback',
};
const ROLLOUT_FILE = 'rollout.yaml';
const FILES = [...COMPOSE_FILES, ROLLOUT_FILE];
const USER = 'deployer';

export class GitReleases {
  /** Whether the till reserves more memory than a small box has, in the following commits. */
  isTillLarge = false;
  /** The id of the last commit. */
  head = '';
  readonly #journey: Journey;
  readonly #server: GitServer;
  readonly #repository: GitRepository;

  constructor(journey: Journey, server: GitServer) {
    this.#journey = journey;
    this.#server = server;
    this.#repository = server.createRepository(PROJECT);
  }

  commit(folder: string, paths: readonly string[]): void {
    // A site gives up on a version that does not fit only at the deadline.
    const update = { maxLock: '15m', ...(this.isTillLarge && { deadline: '90s' }) };
    const till = { 'x-tendril': { update }, ...(this.isTillLarge && { mem_reservation: '3g' }) };
    this.head = this.#repository.commit('Release the till', {
      ...Object.fromEntries(paths.map((path) => [path, readFileSync(join(folder, path))])),
      [ROLLOUT_FILE]: JSON.stringify({ 'x-tendril': { rollout: ROLLOUT }, services: { till } }),
    });
    this.#journey.timeline.note(`COMMIT ${this.head}`);
  }

  /** The source polls once a day, so a later commit arrives only through `announce`. */
  async declareSource(): Promise<void> {
    const { application, chain, scratch } = this.#journey;
    await chain.network.forwardToTest(HQ, this.#server.port);
    await application.allowEvidenceMount();
    // The boxes have Debian 12's runc, on which a developer's containers do not start.
    await chain.tryTendril('user', 'create', USER, '--role', 'admin', '--namespace', 'default');
    const manifests = this.#server.sourceManifests(PROJECT, {
      repository: this.#repository.url,
      user: USER,
      files: FILES,
      interval: '1d',
      compose: { perSite: true },
    });
    await writeFile(join(scratch, 'source.yaml'), manifests);
    await chain.tryTendril('apply', '-f', join(scratch, 'source.yaml'));
    await this.waitForSource('synced');
  }

  /** Sends the webhook, and waits until the root has applied the last commit. */
  async announce(): Promise<void> {
    const { chain, timeline } = this.#journey;
    const caPem = chain.machine(HQ).readDocument('ca.pem');
    const server = `https://127.0.0.1:${chain.rootPort}`;
    timeline.note(`WEBHOOK ${await sendPushEvent({ caPem, server }, PROJECT)}`);
    await this.waitForSource('synced');
  }

  waitForSource(wanted: GitSourceView['state']): Promise<void> {
    const { chain, timeline } = this.#journey;
    return timeline.waitFor(`the source is ${wanted}`, async () => {
      const { commit, reason, state } = await chain.tryGet<GitSourceView>(`gitsources/${PROJECT}`);
      if (state === 'failed') timeline.reportViolation(`the sync has failed: ${reason}`);
      return state === wanted && commit?.id === this.head
        ? []
        : [`it is ${state} at ${commit?.id}`];
    });
  }

  /** Plans the last commit in a checkout, as a CI job would. */
  async plan(): Promise<FleetPlan & { readonly exitCode: number }> {
    const files = FILES.flatMap((name) => ['-f', join(this.#repository.folder, name)]);
    const { code, stdout } = await this.#journey.chain
      .tryTendril('plan', ...files, '--per-site', '-o', 'json')
      .then(
        (stdout) => ({ code: 0, stdout }),
        (error) => (error.cause.stdout ? error.cause : Promise.reject(error)),
      );
    return { ...JSON.parse(stdout), exitCode: code };
  }
}
