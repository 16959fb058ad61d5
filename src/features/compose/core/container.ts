/** The program of a service, and the options that go to the container engine. */

import { withoutBrackets } from '../../../core/base/urls.ts';
import type { ApplicationDraft, ManifestDraft } from './draft.ts';
import type { ComposeField } from './field.ts';
import { splitWords } from './split-words.ts';

const word = (field: ComposeField) => field.word();
const words = (field: ComposeField) => field.words();
const flag = (field: ComposeField) => field.flag() || undefined;

/** Reads a namespace mode, in which the engine's default needs no field in the spec. */
const namespace =
  (...modes: readonly string[]) =>
  (field: ComposeField) => {
    if (/^(service|container):/.test(field.word() ?? ''))
      return field.refuse('only the network can be shared with another container');
    return field.choice(Object.fromEntries(modes.map((mode) => [mode, mode])));
  };

/** The fields of a service that each become one field of the spec. */
const DIRECT: readonly [compose: string, spec: string, read: (field: ComposeField) => unknown][] = [
  ['entrypoint', 'entrypoint', readCommand],
  ['command', 'command', readCommand],
  ['working_dir', 'workingDir', word],
  ['user', 'user', word],
  ['hostname', 'hostname', word],
  ['domainname', 'domainname', word],
  ['shm_size', 'shmSize', (field) => field.bytes() || undefined],
  ['init', 'init', (field) => field.flag()],
  ['privileged', 'privileged', flag],
  ['read_only', 'readOnlyRoot', flag],
  ['tty', 'tty', flag],
  ['stdin_open', 'stdinOpen', flag],
  ['dns', 'dns', words],
  ['dns_search', 'dnsSearch', words],
  ['dns_opt', 'dnsOptions', words],
  ['group_add', 'groupAdd', words],
  ['device_cgroup_rules', 'deviceCgroupRules', words],
  ['sysctls', 'sysctls', (field) => field.texts()],
  ['stop_signal', 'stopSignal', word],
  ['runtime', 'engineRuntime', word],
  ['oom_score_adj', 'oomScoreAdjust', (field) => field.number()],
  ['mac_address', 'macAddress', word],
  ['pid', 'pid', namespace('host')],
  ['ipc', 'ipc', namespace('host', 'private', 'shareable', 'none')],
  ['uts', 'uts', namespace('host')],
  ['userns_mode', 'usernsMode', namespace('host')],
  ['cgroup', 'cgroupns', namespace('host', 'private')],
  ['cap_add', 'capabilities.add', readCapabilities],
  ['cap_drop', 'capabilities.drop', readCapabilities],
  ['pull_policy', 'imagePullPolicy', readPullPolicy],
  ['platform', 'placement.architecture', readArchitecture],
];

export function convertContainer(draft: ManifestDraft, application: ApplicationDraft): void {
  const service = draft.field;
  draft.set('runtime', 'container', service);
  draft.set('plainEnvironment', true, service);
  draft.set('allowPrivilegeEscalation', true, service);
  draft.set('allowRawSockets', true, service);
  for (const [compose, spec, read] of DIRECT)
    draft.set(spec, read(service.at(compose)), service.at(compose));
  for (const item of service.at('extra_hosts').items())
    draft.add('extraHosts', readExtraHost(item), item);
  for (const item of service.at('security_opt').items())
    draft.add('securityOptions', readSecurityOption(item, application), item);
  for (const [name, limit] of service.at('ulimits').entries()) {
    const read = (key: string) => (limit.value instanceof Map ? limit.at(key) : limit).number();
    draft.set(['ulimits', name], { soft: read('soft'), hard: read('hard') }, limit);
  }
}

function readCommand(field: ComposeField): readonly string[] | undefined {
  if (!field.isSet) return undefined;
  if (typeof field.value !== 'string') return field.items().map((item) => item.text() ?? '');
  const { stoppedAt, words } = splitWords(field.value);
  if (stoppedAt === "'" || stoppedAt === '"') return field.refuse(`has no closing ${stoppedAt}`);
  if (stoppedAt !== undefined)
    field.note(
      `ends before "${stoppedAt}", as in Docker Compose, because no shell interprets it: write it as [sh, -c, "..."]`,
    );
  return words;
}

function readCapabilities(field: ComposeField): string[] | undefined {
  return field.words()?.map((name) => name.toUpperCase().replace(/^CAP_/, ''));
}

function readPullPolicy(field: ComposeField): string | undefined {
  if (field.word() === 'build') return undefined; // see `convertImage`
  if (/^(refresh|daily|weekly|every_.+)$/.test(field.word() ?? '')) {
    field.note('a node checks for a newer image whenever it starts an instance');
    return 'always';
  }
  const missing = 'if-missing';
  return field.choice({ always: 'always', missing, if_not_present: missing, never: 'never' });
}

function readArchitecture(field: ComposeField): string[] | undefined {
  const [architecture] = (field.word() ?? '').replace(/^linux(\/|$)/, '').split('/');
  return architecture ? [architecture] : undefined;
}

/** `NAME=ADDRESS` or `NAME:ADDRESS`. An IPv6 address may have brackets. */
function readExtraHost(item: ComposeField): object {
  const [, name, address] = /^([^=:]*)[=:](.*)$/.exec(item.text() ?? '') ?? [];
  if (name === undefined) item.refuse('expected NAME=ADDRESS');
  return { name, address: address && withoutBrackets(address) };
}

/** The engine takes the contents of a seccomp profile, where Compose takes its path. */
function readSecurityOption(item: ComposeField, { files }: ApplicationDraft): string | undefined {
  const [, profile] = /^seccomp[=:](?!unconfined$|builtin$)(.+)/.exec(item.text() ?? '') ?? [];
  if (profile === undefined) return item.text();
  const file = files.read(item.with(profile));
  return file && `seccomp=${file.text.replace(/\n\s*/g, '')}`;
}
