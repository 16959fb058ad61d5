/**
 * The secrets and configs of a Compose file. Each is one file, while a Tendril Secret has a file
 * for each value, so a secret becomes a Secret with a single value named after the file.
 */
import { toName } from '../../../core/base/ids.ts';
import { escapeTemplates } from '../../../core/model/spec/templates.ts';
import { scopeName } from '../../../services/applications/core/scoped-names.ts';
import { type ApplicationDraft, ManifestDraft } from './draft.ts';
import type { ComposeField } from './field.ts';
import { cleanPath, folderOf } from './project-files.ts';
import { accessOf, sendAlong } from './storage.ts';
import { formatMode } from './units.ts';
import { describeSecretMisuse, toTemplate, type VariableValue } from './variables.ts';

/** The folder of a file without an absolute `target`. */
const FOLDERS = { secrets: '/run/secrets', configs: '' };
const SOURCES = { secrets: ['file', 'environment'], configs: ['file', 'environment', 'content'] };
const CONFIG_MODE = 0o444;

interface ContentsGrant {
  readonly draft: ManifestDraft;
  /** The entry in the service. */
  readonly item: ComposeField;
  readonly key: string;
  /** The entry at the top of the file. */
  readonly declared: ComposeField;
  readonly target: string;
}

export function convertContents(draft: ManifestDraft, application: ApplicationDraft): void {
  for (const section of ['secrets', 'configs'] as const)
    for (const item of draft.field.at(section).items()) {
      const key = item.at('source').word() ?? item.refuse('has no source');
      const declared = key && application.findDeclared(section, key, item);
      if (!key || !declared) continue;
      const written = item.at('target').word() ?? key;
      const target = cleanPath(
        written.startsWith('/') ? written : `${FOLDERS[section]}/${written}`,
      );
      const grant = { draft, item, key, declared, target };
      const external = declared.at('external');
      if (external.value instanceof Map || external.flag())
        useExternal(section, grant, application);
      else if (SOURCES[section].filter((name) => declared.at(name).isSet).length !== 1)
        declared.refuse(`expected exactly one of ${SOURCES[section].join(', ')}`);
      else {
        if (declared.at('name').isSet) declared.at('name').note('has no effect without external');
        for (const name of declared.at('file').isSet ? ['mode', 'uid', 'gid'] : [])
          if (item.at(name).isSet)
            item.at(name).note('has no effect: a file keeps its own, as in Docker Compose');
        (section === 'secrets' ? convertSecret : convertConfig)(grant, application);
      }
    }
}

function fileNameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

/** An external secret or config is a Tendril resource that exists outside the application. */
function useExternal(
  section: string,
  { declared, draft, item, key, target }: ContentsGrant,
  application: ApplicationDraft,
): void {
  const external = declared.at('external');
  const name = toName(external.at('name').or(declared.at('name')).word() ?? key);
  const kind = section.slice(0, -1);
  // A reference to the name of a member, with or without the project's name, means that member.
  if (section === 'secrets')
    application.claim(kind, scopeName(application.name, name), `the external ${name}`, item);
  item.note(
    `uses the ${kind} ${name}, which must exist and have a value named ${fileNameOf(target)}`,
  );
  const access = application.isFirstRevision ? {} : readAccess(item);
  draft.add(section, { name, folder: folderOf(target) || '/', ...access }, item);
}

function readAccess(item: ComposeField, defaultMode?: number): object {
  const mode = item.at('mode').mode() ?? defaultMode;
  return {
    mode: mode === undefined ? undefined : formatMode(mode),
    uid: item.at('uid').number(),
    gid: item.at('gid').number(),
  };
}

/** A file with an unknown owner stays readable for every user of the container. */
function secretAccessOf({ declared, draft, item }: ContentsGrant, { files }: ApplicationDraft) {
  if (!declared.at('file').isSet) return readAccess(item);
  const found = files.find(declared.at('file'));
  const hasOwner = found?.facts?.type === 'file' && found.facts.uid !== undefined;
  return hasOwner ? accessOf(found, draft) : {};
}

function readVariable(field: ComposeField): VariableValue | undefined {
  const name = field.text() ?? '';
  return (
    field.origin.document.variables.get(name) ?? field.refuse(`the variable ${name} is not set`)
  );
}

function convertSecret(grant: ContentsGrant, application: ApplicationDraft): void {
  const { declared, draft, item, key, target } = grant;
  const file = fileNameOf(target);
  const access = application.isFirstRevision ? {} : secretAccessOf(grant, application);
  const place = { folder: folderOf(target) || '/', ...access };
  const variable = declared.at('file').isSet ? undefined : readVariable(declared.at('environment'));
  if (variable?.isSecret) {
    const templates = { [file]: toTemplate(variable.text) };
    draft.add('secrets', { name: application.variableSecret, ...place, templates }, item);
    return;
  }
  const identity = file === key ? key : `${key} as ${file}`;
  const name = application.claimMember(
    'secret',
    file === key ? key : `${key}-${file}`,
    item,
    identity,
  );
  draft.add('secrets', { name, ...place }, item);
  if (application.secrets.has(name)) return;
  const source = declared.at('file').or(declared.at('environment'));
  const value = declared.at('file').isSet ? application.files.read(source) : variable;
  const secret = new ManifestDraft('Secret', name, declared);
  secret.set(['data', file], value?.text ?? '', source);
  application.secrets.set(name, secret);
}

function convertConfig(grant: ContentsGrant, application: ApplicationDraft): void {
  const { declared, draft, item, target } = grant;
  const [file, variable] = [declared.at('file'), declared.at('environment')];
  if (file.isSet) {
    const found = application.files.find(file);
    if (found?.facts === null) file.refuse(`${file.value} does not exist`);
    else if (found?.facts.type === 'other') file.refuse(`${file.value} is not a file`);
    else if (found) sendAlong({ ...grant, readOnly: true }, found, application);
    return;
  }
  const value = variable.isSet ? readVariable(variable) : undefined;
  if (value?.isSecret) {
    variable.refuse(describeSecretMisuse(variable.text() ?? ''));
    return;
  }
  const entry = {
    path: target,
    text: escapeTemplates(value?.text ?? declared.at('content').text() ?? ''),
    ...readAccess(item, CONFIG_MODE),
  };
  item.count(entry.text);
  draft.add('files', entry, item);
}
