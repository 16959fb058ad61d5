/**
 * Compares the programs and volumes of the application with the releases that were applied.
 *
 *  - shops/whole-application: With or without its uplink, a site runs all members of one release
 *    that works there, and no others. It leaves that state only for the time that a switch takes.
 *  - shops/unchanged-members-stay: A member that no release of the round has changed is not
 *    stopped, and an unchanged migration does not run again.
 *  - shops/migration-runs-first: A web server that is new to a site starts only after the
 *    migration of its release. One that returns in a rollback does not have to wait.
 *  - shops/no-lost-volume: A member starts with everything that it has written at its site, and its
 *    volume outlasts its removal.
 *  - shops/application-converges: Once the links are back, every site runs the root's release
 *    unless that crashes there, and the root says so.
 */
import { must } from '../../core/base/assert.ts';
import type { ViewContext } from '../../core/orchestrator/views/views.ts';
import { applicationKind } from '../../services/applications/core/kind.ts';
import { hasReleasedMigration } from '../../services/applications/core/trials.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import {
  APPLICATION,
  type ApplicationRelease,
  describeMember,
  describeRelease,
  MEMBER_NAMES,
  type MemberName,
  memberOf,
  membersOf,
  serviceOf,
  worksAt,
} from './shop-application.ts';
import type { ShopProgram } from './shop-host.ts';
import type { ShopWorld } from './shop-world.ts';
import type { Site } from './site.ts';

/** Enough for a switch that fails, and for the switch back. No download fits into it. */
const SWITCH_MAX_MS = 55_000;

export class ApplicationWatch {
  /** All that were applied, oldest first. */
  readonly releases: ApplicationRelease[] = [];
  readonly #world: ShopWorld;
  /** The last release that each site ran completely. */
  readonly #lastWhole = new Map<Site, ApplicationRelease>();
  readonly #mixedSinceMs = new Map<Site, number>();
  /** The last migration that has succeeded at each site. */
  readonly #migrations = new Map<Site, ShopProgram>();
  /** As `SITE/VERSION`. */
  readonly #startedWebs = new Set<string>();
  /** By `SITE/MEMBER`: the volume, and how many entries it must have. Each start writes one. */
  readonly #written = new Map<string, { readonly by: ShopProgram; readonly entries: number }>();
  #isUndoing = false;

  constructor(world: ShopWorld) {
    this.#world = world;
  }

  /** The release that the root wants. Undefined while the root is down. */
  get wanted(): ApplicationRelease | undefined {
    const versionOf = (member: MemberName) => this.#world.specOf(serviceOf(member))?.env.VERSION;
    return this.releases.find((one) =>
      MEMBER_NAMES.every((member) => one[member]?.version === versionOf(member)),
    );
  }

  /** The release that the site runs. Undefined if it has a mix, or lacks a member. */
  releaseAt(site: Site): ApplicationRelease | undefined {
    const actual = this.describeSite(site);
    return this.releases.find((one) => worksAt(one, site.name) && describeRelease(one) === actual);
  }

  describeSite(site: Site): string {
    return MEMBER_NAMES.flatMap((member) => this.programsOf(site, member))
      .map(describeMember)
      .join(', ');
  }

  /** The programs that run, or for the migration, the last one that has succeeded. */
  programsOf(site: Site, member: MemberName): readonly ShopProgram[] {
    const running = this.#world.programsAt(site, serviceOf(member));
    if (member === 'migrate') this.#noteSkippedMigration(site);
    const completed = member === 'migrate' && running.length === 0 && this.#migrations.get(site);
    return completed ? [completed] : running;
  }

  /** A migration that its node has skipped counts as completed (volumes/no-earlier-migration). */
  #noteSkippedMigration(site: Site): void {
    const last = this.#migrations.get(site);
    for (const box of last ? site.boxes : [])
      for (const { id, reason, state } of box.agent?.core.reports.values() ?? []) {
        const isSkipped = state === 'COMPLETED' && reason.startsWith('skipped');
        const [assignment] = (isSkipped && box.agent?.core.assignmentsOf(id)) || [];
        if (last && assignment) this.#migrations.set(site, { ...last, assignment, box });
      }
  }

  /** The operator rolls back a release that has halted because of its migration. */
  undoHaltedMigration(): void {
    const { root } = this.#world;
    const context = this.releases.length > 0 && !this.#isUndoing && this.#world.viewOf(root);
    if (!context) return;
    const migration = context.state.services.get(serviceOf('migrate'));
    if (!migration || !hasReleasedMigration(context, migration)) return;
    if (!applicationKind.view(APPLICATION, context)?.halted) return;
    this.#isUndoing = true;
    void this.#world.request(root, { type: 'rollbackApplication', name: APPLICATION }).then(() => {
      this.allowSwitch(this.wanted ?? {});
      this.#isUndoing = false;
    });
  }

  /** Allows each site to replace the members in which the release differs from its own. */
  allowSwitch(release: ApplicationRelease): void {
    for (const [site, own] of this.#lastWhole)
      for (const member of MEMBER_NAMES)
        if (own[member]?.version !== release[member]?.version)
          this.#world.uptime.allowed.change(serviceOf(member), site);
  }

  check(): void {
    if (this.releases.length === 0) return;
    const { clock, sites, uptime } = this.#world;
    for (const site of sites) {
      const release = this.releaseAt(site);
      if (release) this.#lastWhole.set(site, release);
      if (release || !this.#lastWhole.has(site) || !uptime.couldRun(site, serviceOf('db'))) {
        this.#mixedSinceMs.delete(site);
        continue;
      }
      const sinceMs = this.#mixedSinceMs.get(site) ?? clock.nowMs();
      this.#mixedSinceMs.set(site, sinceMs);
      if (clock.nowMs() - sinceMs > SWITCH_MAX_MS)
        this.#fail(
          `shops/whole-application: ${site.name} has had no whole release for ${SWITCH_MAX_MS / 1000} s, and runs [${this.describeSite(site)}]`,
        );
    }
  }

  checkStart(program: ShopProgram): void {
    const { assignment, box, volume } = program;
    const member = memberOf(assignment.service);
    const site = must(box.site, 'a site');
    if (member === 'migrate' && this.#isUnchanged(program) && this.#migrations.has(site))
      this.#fail(`shops/unchanged-members-stay: ${assignment.id} runs again on ${box.name}`);
    if (member === 'web') this.#checkMigration(program, site);
    if (volume === undefined) return;
    const key = `${site.name}/${member}`;
    const stored = box.volumes.salesIn(volume);
    const entries = this.#written.get(key)?.entries ?? 0;
    if (stored.length < entries)
      this.#fail(`shops/no-lost-volume: ${assignment.id} starts on ${box.name} without its data`);
    this.#written.set(key, { by: program, entries: stored.push(entries) });
  }

  checkStop(program: ShopProgram): void {
    const { assignment, box } = program;
    if (this.#isUnchanged(program))
      this.#fail(`shops/unchanged-members-stay: ${assignment.id} on ${box.name} is stopped`);
  }

  noteMigration(program: ShopProgram): void {
    this.#migrations.set(must(program.box.site, 'a site'), program);
  }

  /** Needs all disks to be mounted. */
  findLostVolumes(): string[] {
    return [...this.#written].flatMap(([key, { by, entries }]) =>
      by.box.volumes.salesIn(by.volume ?? '').length < entries
        ? `shops/no-lost-volume: the data of ${key} is gone`
        : [],
    );
  }

  /** Empty if the fleet has converged. */
  findDifferences(): string[] {
    const root = this.#world.viewOf(this.#world.root);
    if (!root || this.releases.length === 0) return [];
    const { wanted } = this;
    const differences = wanted ? this.#compare(root, wanted) : ['the root wants no whole release'];
    return differences.map((difference) => `shops/application-converges: ${difference}`);
  }

  #compare(root: ViewContext, wanted: ApplicationRelease): string[] {
    const { sites } = this.#world;
    const view = must(applicationKind.view(APPLICATION, root), 'the application');
    // A site keeps an earlier release if the current one crashes there, but has worked elsewhere.
    const behind = sites.filter(({ name }) => !worksAt(wanted, name));
    const isSettled = (site: Site) =>
      behind.includes(site)
        ? this.releaseAt(site) !== undefined
        : this.describeSite(site) === describeRelease(wanted);
    const differences = sites
      .filter((site) => !isSettled(site))
      .map(
        (site) =>
          `${site.name} runs [${this.describeSite(site)}], and the root wants [${describeRelease(wanted)}]`,
      );
    const shown = view.services.map(({ name }) => name).sort();
    const isShown = behind[0]
      ? behind.length === 1 && view.reason.includes(`${behind[0].name} rolled back`)
      : view.phase === 'RUNNING' && shown.join() === membersOf(wanted).map(serviceOf).sort().join();
    const { outcome } = must(view.versions.at(-1), 'a version');
    if (!isShown || outcome !== 'worked')
      differences.push(`the root shows [${shown}] as ${view.phase} and ${outcome} ${view.reason}`);
    return differences;
  }

  #checkMigration({ assignment, box }: ShopProgram, site: Site): void {
    const key = `${site.name}/${assignment.spec.env.VERSION}`;
    if (this.#startedWebs.has(key)) return;
    this.#startedWebs.add(key);
    this.#noteSkippedMigration(site);
    const migrated = this.#migrations.get(site)?.assignment.spec.env.VERSION;
    const fits = ({ migrate, web }: ApplicationRelease) =>
      web?.version === assignment.spec.env.VERSION && migrate?.version === migrated;
    if (!this.releases.some(fits))
      this.#fail(
        `shops/migration-runs-first: ${assignment.id} starts on ${box.name} after the migration ${migrated}`,
      );
  }

  #isUnchanged({ assignment, box }: ShopProgram): boolean {
    const { allowed } = this.#world.uptime;
    return !allowed.isChanged(assignment.service, box.site) && !allowed.drained.has(box);
  }

  #fail(message: string): void {
    this.#world.fail(new SimulationFailure(message));
  }
}
