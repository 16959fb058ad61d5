/** The image of a service, and how to build it. */
import type { ApplicationDraft, ManifestDraft } from './draft.ts';
import { readAssignment } from './environment.ts';
import type { ComposeField } from './field.ts';
import { describeSecretMisuse } from './variables.ts';

/** An image that the user's machine has to build. The service's spec already names `image`. */
export interface ImageBuild {
  readonly service: string;
  readonly image: string;
  /** Whether the file names the image, so that a registry may have it. */
  readonly isNamed: boolean;
  /** `pull_policy: build` asks for a build even if the image exists. */
  readonly isForced: boolean;
  /** A folder of the project, or the URL of a Git repository. */
  readonly context: { readonly path: string } | { readonly url: string };
  /** A path in the project, a path in the repository, or the contents. */
  readonly dockerfile: { readonly path: string } | { readonly text: string };
  readonly args: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  /** Entries in the form `NAME=ADDRESS` or `NAME:ADDRESS`. */
  readonly extraHosts: readonly string[];
  readonly target: string | undefined;
  readonly network: string | undefined;
  readonly platform: string | undefined;
  readonly shmSize: number | undefined;
  readonly noCache: boolean;
  readonly pull: boolean;
  readonly place: ComposeField['place'];
}

/** Sets the image, and returns its build if it has one. */
export function convertImage(draft: ManifestDraft, { files }: ApplicationDraft): ImageBuild[] {
  const [named, build] = [draft.field.at('image'), draft.field.at('build')];
  const policy = draft.field.at('pull_policy');
  const image = named.word() ?? draft.name;
  draft.set('image', image, named);
  if (!build.isSet) {
    if (named.word() === undefined) draft.field.refuse('needs image or build');
    if (policy.value === 'build') policy.note('has no effect without build');
    return [];
  }
  const source = build.at('context').or(build.with('.'));
  const url = /^(\w+:\/\/|git@|github\.com\/)/.test(source.text() ?? '')
    ? source.text()
    : undefined;
  const folder = url === undefined ? files.find(source) : undefined;
  if (folder && folder.facts?.type !== 'folder') source.note(`${source.value} is not a folder`);
  const file = build.at('dockerfile').or(build.with('Dockerfile'));
  const path = folder ? files.find(file, folder.path)?.path : file.word();
  const text = build.at('dockerfile_inline').word();
  return [
    {
      service: draft.name,
      image,
      isNamed: named.word() !== undefined,
      isForced: policy.value === 'build',
      context: url === undefined ? { path: folder?.path ?? '' } : { url },
      dockerfile: text === undefined ? { path: path ?? '' } : { text },
      args: readArguments(build.at('args')),
      labels: build.at('labels').texts() ?? {},
      extraHosts: build.at('extra_hosts').words() ?? [],
      target: build.at('target').word(),
      network: build.at('network').word(),
      platform: draft.field.at('platform').word(),
      shmSize: build.at('shm_size').bytes(),
      noCache: build.at('no_cache').flag() ?? false,
      pull: build.at('pull').flag() ?? false,
      place: build.place,
    },
  ];
}

function readArguments(args: ComposeField): Record<string, string> {
  const entries = args.entries().flatMap(([name, field]) => {
    const value = readAssignment(name, field);
    if (value?.isSecret) field.refuse(describeSecretMisuse(name));
    return value && !value.isSecret ? [[name, value.text]] : [];
  });
  return Object.fromEntries(entries);
}
