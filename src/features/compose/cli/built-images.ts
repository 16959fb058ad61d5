/** Builds the images of a project, and pushes them to the orchestrator. */

import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import type { Preparation } from '../../../cli/manifest/prepare-applications.ts';
import { printable } from '../../../cli/shell.ts';
import { formatDetail } from '../../../cli/texts/error-details.ts';
import { must } from '../../../core/base/assert.ts';
import { type SummaryGroup, UNCLEAR } from '../../../core/model/messages/summary.ts';
import { BUILT_IMAGE_PREFIX, isBuiltImage } from '../../../core/model/spec/container.ts';
import type { ChildView } from '../../../core/model/views/views.ts';
import type { BuiltImage } from '../../../services/applications/core/project-additions.ts';
import { siteKind } from '../../../services/sites/core/kind.ts';
import { ImageClient } from '../../images/cli/image-client.ts';
import { LocalEngine } from '../../images/cli/local-engine.ts';
import { pushArchive } from '../../images/cli/push.ts';
import type { ImageBuild } from '../core/builds.ts';
import type { ComposeServiceSpec, ComposeWork, ProjectMembers } from './project-members.ts';
import { runBuild } from './run-build.ts';

export async function addImages(
  preparation: Preparation,
  work: ComposeWork,
  members: ProjectMembers,
): Promise<void> {
  const { flags, shell } = preparation;
  for (const build of work.builds) {
    const spec = members.services.get(build.service);
    if (!spec && build.isNamed && flags.build === false) continue;
    if (!spec)
      throw refusal(
        build,
        'its service is not valid without the values of a site; give its variables defaults in .env',
      );
    // Another service may have built the same image.
    if (members.images.has(build.service)) continue;
    if (build.isNamed && (flags.build === false || spec.imagePullPolicy === 'always')) continue;
    const deployed = findDeployed(members, build);
    if (flags.build === false && !deployed)
      throw refusal(build, 'has never been built, and names no image');
    const isUnknown = flags.dryRun && flags.build !== false && !(await LocalEngine.find(shell));
    if (isUnknown) {
      const message = 'counts as changed, because there is no Docker or Podman to build it';
      shell.stderr.write(`note: ${printable(formatDetail({ ...build.place, message }))}\n`);
    }
    const built = isUnknown
      ? {
          image: `${BUILT_IMAGE_PREFIX}${build.service}:${'0'.repeat(16)}`,
          architecture: deployed?.architecture ?? [],
        }
      : flags.build === false
        ? deployed
        : await buildImage(preparation, work, build, members);
    if (!built) continue;
    for (const [name, { image }] of members.services)
      if (image === build.image) members.images.set(name, built);
  }
}

function findDeployed(members: ProjectMembers, { service }: ImageBuild): BuiltImage | undefined {
  const spec = members.deployedServices.get(service);
  if (!spec?.imageDigest || !isBuiltImage(spec.image)) return undefined;
  return { image: spec.image, architecture: spec.placement.architecture };
}

/** Pushes the image, unless it equals the deployed one. A dry run only needs its name. */
async function buildImage(
  preparation: Preparation,
  { folder, siteLabels, unbuildable }: ComposeWork,
  build: ImageBuild,
  members: ProjectMembers,
): Promise<BuiltImage> {
  const { shell } = preparation;
  const spec = must(members.services.get(build.service), 'the service of a build');
  const deployed = findDeployed(members, build);
  if (unbuildable.includes(build.service))
    throw refusal(
      build,
      'reads a variable that is not set here, but one image is built for all sites; set it in .env',
    );
  const [given] = spec.placement.architecture;
  const architecture =
    given ?? chooseArchitecture(await listChildren(preparation, siteLabels), build, spec, deployed);
  const platform = build.platform ?? `linux/${architecture}`;
  const repository = `${BUILT_IMAGE_PREFIX}${build.service}`;
  const engine = await LocalEngine.find(shell);
  if (!engine) throw refusal(build, 'needs a running Docker or Podman on this machine');
  shell.stderr.write(`Building ${build.service} for ${printable(platform)}.\n`);
  const facts = await runBuild(engine, shell, build, {
    folder: folder.path,
    platform,
    name: repository,
  });
  if (!facts) throw refusal(build, 'the build failed; see its output above');
  // An engine without BuildKit may ignore the platform.
  if (given === undefined && facts.architecture !== architecture)
    throw refusal(
      build,
      `the engine built for ${facts.architecture}, but the nodes are ${architecture}`,
    );
  // The name follows from the contents, so an unchanged build restarts nothing.
  const image = `${repository}:${facts.digest.slice(0, 16)}`;
  const { imageDigest: digest } = members.deployedServices.get(build.service) ?? {};
  if (preparation.flags.dryRun) return { image, architecture: [architecture] };
  const isStored =
    digest &&
    image === deployed?.image &&
    (await new ImageClient(preparation.client.transport).has({
      namespace: members.namespace,
      digest,
      architecture: facts.architecture,
    }));
  if (!isStored)
    await pushArchive(
      preparation,
      { name: image, namespace: members.namespace },
      engine.save(facts.id),
    );
  return { image, architecture: [architecture] };
}

/** The clusters and nodes that the user may see, within the sites that have these labels. */
function listChildren(
  { client }: Preparation,
  siteLabels: ComposeWork['siteLabels'],
): Promise<ChildView[]> {
  const read = async () => {
    const children = [...(await client.clusters()), ...(await client.nodes()).items];
    const wanted = Object.entries(siteLabels);
    if (wanted.length === 0) return children;
    const sites = (await client.resources(siteKind, true)).filter(({ labels }) =>
      wanted.every(([key, value]) => labels[key] === value),
    );
    return children.filter(({ name }) =>
      sites.some((site) => `${name}/`.startsWith(`${site.name}/`)),
    );
  };
  return unlessForbidden(read(), []);
}

/** Returns the architecture of the nodes that may run the service, or throws if it is unclear. */
function chooseArchitecture(
  children: readonly ChildView[],
  build: ImageBuild,
  spec: ComposeServiceSpec,
  deployed: BuiltImage | undefined,
): string {
  const groups = children.flatMap((child) => findMatchingGroups(child, spec));
  const found = [...new Set(groups.map((one) => one.architecture))].filter(
    (one) => one !== UNCLEAR,
  );
  const [before] = deployed?.architecture ?? [];
  // An application that runs on one node stays where it is when other nodes join.
  const mayStay = typeof spec.replicas === 'number' && found.includes(before ?? '');
  if (before !== undefined && (mayStay || found.length === 0)) return before;
  const [only, other] = found.sort();
  if (only !== undefined && other === undefined) return only;
  throw refusal(
    build,
    only === undefined
      ? 'no matching node is known: set the platform of the service, such as linux/arm64'
      : `the matching nodes are ${found.join(' and ')}, but an image is built for one architecture: set platform or --label`,
  );
}

function findMatchingGroups(
  { kind, name, summary }: ChildView,
  { placement: { cluster, labels, node } }: ComposeServiceSpec,
): SummaryGroup[] {
  const path = name.split('/');
  if (cluster !== undefined && !path.includes(cluster)) return [];
  if (node !== undefined && (kind !== 'node' || path.at(-1) !== node)) return [];
  return [...(summary?.groups ?? []), ...(summary?.unavailable?.groups ?? [])].filter(
    (group) =>
      group.runtimes.includes('container') &&
      Object.entries(labels).every(([key, value]) => group.labels[key] === value),
  );
}

function refusal({ place }: ImageBuild, message: string): HintedError {
  const hint = 'To pull the image from a registry instead, set image and add --no-build.';
  return new HintedError(
    'invalid_request',
    'an image was not built',
    [{ ...place, message }],
    hint,
  );
}
