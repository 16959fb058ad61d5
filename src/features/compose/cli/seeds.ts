/**
 * Fills the volumes that stand for writable folders of a project. The deployed version records the
 * user's answer: it has the volume either with a seed or without one.
 */
import type { Preparation } from '../../../cli/manifest/prepare-applications.ts';
import { ask } from '../../../cli/manifest/questions.ts';
import { printable } from '../../../cli/shell.ts';
import { formatDetail } from '../../../cli/texts/error-details.ts';
import type { VolumeSeed } from '../core/draft.ts';
import type { ComposeServiceSpec, ComposeWork, ProjectMembers } from './project-members.ts';

export async function addSeeds(
  preparation: Preparation,
  { folder, seeds }: ComposeWork,
  members: ProjectMembers,
): Promise<void> {
  const deployed = seedsByVolume(members.deployedServices);
  const chosen = members.seeds;
  // A changed seed would restart the service, so it stays even if this copy of the project has
  // other files, or none.
  const declared = seedsByVolume(members.services);
  for (const volume of new Set([...declared.keys(), ...seeds.map((seed) => seed.volume)])) {
    const artifact = deployed.get(volume);
    const blob = members.findDeployedArtifact(artifact);
    if (declared.get(volume) !== undefined || !artifact || !blob) continue;
    if (![...chosen.values()].includes(artifact)) members.addArtifact(artifact, blob);
    chosen.set(volume, artifact);
  }
  for (const seed of seeds) {
    const { artifact, path, volume } = seed;
    const contentsPath = `${folder.path}/${path}`;
    if (deployed.has(volume)) {
      const first = members.findDeployedArtifact(deployed.get(volume));
      // The folder of a database that has run on this machine may be unreadable.
      const own = first && (await folder.hash(contentsPath, true).catch(() => undefined));
      if (seed.isEmpty || (first && first.sha256 === own?.sha256)) continue;
      const state = first ? 'has changed since it was copied to' : 'has files that are not sent to';
      writeNote(
        preparation,
        seed,
        `./${path} ${state} the volume ${volume}; use tendril cp, or mount the folder with :ro to send it with each release`,
      );
    } else if (await shouldSeed(preparation, seed)) {
      members.addArtifact(artifact, await folder.hash(contentsPath, true), contentsPath);
      chosen.set(volume, artifact);
    }
  }
}

/** The volumes that the services share, each with the name of its seed if it has one. */
function seedsByVolume(services: ReadonlyMap<string, ComposeServiceSpec>) {
  const seeds = new Map<string, string | undefined>();
  for (const { name, owner, seed } of [...services.values()].flatMap(({ volumes }) => volumes))
    if (owner) seeds.set(name, seeds.get(name) ?? seed);
  return seeds;
}

async function shouldSeed(preparation: Preparation, seed: VolumeSeed): Promise<boolean> {
  const { flags, shell } = preparation;
  if (flags.seed === false) return false;
  if (flags.yes || flags.seed === 'always' || seed.isEmpty) return true;
  const { path, volume } = seed;
  if (flags.dryRun) {
    writeNote(
      preparation,
      seed,
      `apply will ask whether to copy ./${path} into the volume ${volume}`,
    );
    return false;
  }
  return ask(shell, {
    facts: `./${path} has files, and becomes the volume ${volume} on each node.`,
    text: 'Start new volumes with a copy of these files?',
    hint: 'To copy the files, add --yes. To start with an empty volume, add --no-seed.',
  });
}

function writeNote({ shell }: Preparation, { place }: VolumeSeed, message: string): void {
  shell.stderr.write(`note: ${printable(formatDetail({ ...place, message }))}\n`);
}
