/** `tendril image push | pull | list | delete` */
import { type Command, InvalidArgumentError } from 'commander';
import { type GetFlags, show } from '../../../cli/commands/get.ts';
import { withClient } from '../../../cli/connect.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { addExamples, addOutputOption } from '../../../cli/options.ts';
import { readableBytes } from '../../../cli/output/amounts.ts';
import type { Shell } from '../../../cli/shell.ts';
import { IMAGE_NAME_HINT, isImageName } from '../../../core/model/spec/image-name.ts';
import { normaliseImage, shortenDigest } from '../core/names.ts';
import { ImageClient } from './image-client.ts';
import { LocalEngine } from './local-engine.ts';
import { pushArchive } from './push.ts';
import { readArgument } from './read-file.ts';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('image')
    .description('Manages the container images that the orchestrator delivers to sites and nodes.');
  for (const add of [registerPush, registerPull, registerList, registerRemove]) add(group, shell);
}

function parseName(text: string, advice = ''): string {
  if (!isImageName(text)) throw new InvalidArgumentError(`Expected ${IMAGE_NAME_HINT}.${advice}`);
  return normaliseImage(text);
}

function registerPush(group: Command, shell: Shell): void {
  const push = group
    .command('push')
    .description(
      'Uploads an image from Docker, Podman or an archive, without a registry. Services get it with the next apply.',
    )
    .argument('<image>', 'name and tag, as services will write them', (text) =>
      parseName(text, ' For a file, run: tendril image push IMAGE --archive FILE'),
    )
    .option('--archive <file>', 'output of docker save, or an OCI archive; - for standard input');
  addExamples(
    push,
    'tendril image push till:2',
    'tendril image push till:2 --archive till.tar',
  ).action((name: string, { archive }: { readonly archive?: string }, command: Command) =>
    withClient(shell, command, async (client) => {
      const source =
        archive === undefined ? await saveLocalImage(shell, name) : readArgument(shell, archive);
      const target = { name, namespace: client.transport.namespace };
      const { effect, sentBytes } = await pushArchive({ client, command, shell }, target, source);
      const amount = sentBytes > 0 ? ` (${readableBytes(sentBytes)} new)` : '';
      shell.stdout.write(`image/${name} ${effect}${amount}\n`);
    }),
  );
}

async function saveLocalImage(shell: Shell, name: string) {
  const engine = await LocalEngine.find(shell, ['image', 'inspect', name]);
  if (engine) return engine.save(name);
  const hint = 'Build or pull the image first, or pass a file with --archive.';
  throw new HintedError(
    'image_not_found',
    `neither Docker nor Podman on this machine has ${name}`,
    [],
    hint,
  );
}

function registerPull(group: Command, shell: Shell): void {
  const pull = group
    .command('pull')
    .description(
      'Makes the orchestrator fetch the current image of a tag from its registry. Services get it with the next apply.',
    )
    .argument('<image>', 'name and tag', (text) => parseName(text))
    .option('--login <secret>', 'secret with the username and password for the registry');
  addExamples(pull, 'tendril image pull postgres:16').action(
    (name: string, { login }: { readonly login?: string }, command: Command) =>
      withClient(shell, command, async ({ transport }) => {
        const { namespace } = transport;
        const images = new ImageClient(transport);
        const { architectures, digest } = await images.pull({
          namespace,
          name,
          login,
          ifMissing: false,
        });
        for (const architecture of architectures)
          await images.download({ namespace, digest, architecture }, shell);
        shell.stdout.write(`image/${name} is ${shortenDigest(digest)}\n`);
      }),
  );
}

function registerList(group: Command, shell: Shell): void {
  const list = addOutputOption(group.command('list'))
    .description('Lists images, and the sites and nodes that run them.')
    .option('-A, --all-namespaces', 'show the images of all namespaces');
  addExamples(list, 'tendril image list', 'tendril --site ulm image list').action(
    (flags: GetFlags, command: Command) =>
      withClient(shell, command, (client) => show(shell, client, 'image', [], flags)),
  );
}

function registerRemove(group: Command, shell: Shell): void {
  const remove = group
    .command('delete')
    .description('Deletes images that no service needs to run or to roll back.')
    .argument('<images...>', 'names or digests, as image list shows them');
  addExamples(remove, 'tendril image delete till:1').action(
    (names: string[], _flags: unknown, command: Command) =>
      withClient(shell, command, async ({ transport }) => {
        for (const name of names) {
          await new ImageClient(transport).delete(name);
          shell.stdout.write(`image/${name} deleted\n`);
        }
      }),
  );
}
