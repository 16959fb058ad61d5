/** Generates Compose projects that combine mounts, users and files, and print what they see. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { chance, Prng, pick } from '../../src/core/base/prng.ts';
import { type ComposeCase, caseOf } from './cases.ts';

const USERS = [undefined, '1000', 'app', '7:8'];
const OWNERS = ['0:0', '1000:1000', '7:8', '0:1000'];
const MODES = ['400', '600', '640', '644', '664', '755'];
/** The folders in which a file is mounted, and what the service mounts there. */
const FOLDERS = {
  '/seed': null,
  '/new/deep': null,
  '/run/secrets': null,
  '/volume': 'data:/volume',
  '/folder': './missing:/folder',
  '/seeded': './seeded:/seeded',
  '/outside': '../NAME-files/data:/outside',
  // biome-ignore lint/suspicious/noTemplateCurlyInString: a variable of Compose
  '/host': '${HOST_FOLDER}:/host',
  '/memory': { type: 'tmpfs', target: '/memory' },
  '/fixed': './fixed:/fixed:ro',
} as const;
const MOUNTED_KINDS = ['read-only', 'writable', 'config', 'secret'] as const;
/** Docker Compose copies these, so they cannot be in a tmpfs or in anything read-only. */
const COPIED_KINDS = ['inline config', 'variable secret'] as const;

/** Writes the project `seed-SEED-x` into `directory`. */
export function generateCase(seed: number, directory: string): ComposeCase {
  const random = new Prng(seed);
  const name = `seed-${seed}-x`;
  const texts: Record<string, string> = { 'seeded/below': 'below\n', 'fixed/below': 'below\n' };
  const [modes, owners] = [{}, {}] as [Record<string, string>, Record<string, string>];
  const declared = { configs: {}, secrets: {} } as Record<string, Record<string, object>>;
  const uses = { configs: [], secrets: [], volumes: [] } as Record<string, unknown[]>;
  const isReadOnly = chance(random, 0.25);
  const user = pick(random, USERS);
  const script: string[] = [];
  for (const [at, [folder, mount]] of Object.entries(FOLDERS).entries()) {
    if (chance(random, 0.5)) continue;
    if (mount) uses.volumes?.push(JSON.parse(JSON.stringify(mount).replace('NAME', name)));
    const mayCopy = !isReadOnly && !['/memory', '/fixed'].includes(folder);
    const kind = pick(random, [...MOUNTED_KINDS, ...(mayCopy ? COPIED_KINDS : [])]);
    const key = `file-${at}`;
    const target = `${folder}/${folder === '/fixed' ? 'below' : pick(random, ['below', 'own'])}`;
    const [mode, owner] = [pick(random, MODES), pick(random, OWNERS)];
    const [uid, gid] = owner.split(':');
    const section = kind.endsWith('config') ? 'configs' : kind.endsWith('secret') ? 'secrets' : '';
    // Docker 20.10 gives a copy that has an owner to the container's user instead.
    const access = { mode: `0${mode}`, ...(!user && { uid, gid }) };
    const isCopied = COPIED_KINDS.some((one) => one === kind);
    if (!isCopied) [texts[key], modes[key], owners[key]] = [`${kind}\n`, mode, owner];
    if (section) {
      const own = section === 'configs' ? { content: 'inline\n' } : { environment: 'TOKEN' };
      Object.assign(declared[section] ?? {}, { [key]: isCopied ? own : { file: key } });
      uses[section]?.push({ source: key, target, ...(isCopied && access) });
    } else uses.volumes?.push(`./${key}:${target}${kind === 'read-only' ? ':ro' : ''}`);
    script.push(`echo ${kind}`, `stat -c "%n %u:%g %a" ${target}`, `cat ${target}; ls ${folder}`);
    // A secret is always read-only here, whereas its copy under Docker Compose is not.
    if (kind !== 'variable secret') script.push(`(echo >>${target}) && echo written`);
  }
  const service = {
    image: 'probe:1',
    user,
    read_only: isReadOnly,
    network_mode: 'none',
    command: ['probe', ['exec 2>/dev/null', ...script].join('; ')],
    ...uses,
  };
  const project = { services: { app: service }, volumes: { data: {} }, ...declared };
  const folder = join(directory, name);
  for (const [path, text] of Object.entries({ ...texts, 'compose.yaml': stringify(project) })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return caseOf(folder, { modes, owners, env: { TOKEN: 'variable\n' } });
}
