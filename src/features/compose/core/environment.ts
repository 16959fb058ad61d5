/** The variables and the labels of a container. */
import { ENCRYPTED_VALUE_START, VARIABLE_PATTERN } from '../../../core/model/spec/secrets.ts';
import { escapeTemplates } from '../../../core/model/spec/templates.ts';
import { type ApplicationDraft, ManifestDraft } from './draft.ts';
import { readEnvFile } from './env-file.ts';
import type { ComposeField } from './field.ts';
import { describeSecretMisuse, toTemplate, type VariableValue } from './variables.ts';

/**
 * Sets `env`. A value that contains a secret variable becomes a template of the secret instead
 * (compose/secrets-stay-sealed).
 */
export function convertEnvironment(draft: ManifestDraft, application: ApplicationDraft): void {
  const [files, environment] = [draft.field.at('env_file'), draft.field.at('environment')];
  const values = new Map<string, VariableValue>();
  for (const entry of files.items()) {
    const isRaw = entry.at('format').choice({ raw: true }) ?? false;
    const isRequired = entry.at('required').flag() ?? true;
    const file = application.files.read(entry.at('path'), { isLenient: true, isRequired });
    const lookUp = entry.origin.document.variables.get;
    if (file) readEnvFile(file, entry, values, { lookUp, isRaw });
  }
  for (const [name, field] of environment.entries()) {
    const value = readAssignment(name, field);
    if (value === undefined) values.delete(name);
    else values.set(name, value);
  }
  const templates = new Map<string, string>();
  const encrypted = new Map<string, string>();
  for (const [name, { isSecret, text }] of values) {
    const field = environment.has(name) ? environment.at(name) : files;
    field.count(text);
    const isEncrypted = text.includes(ENCRYPTED_VALUE_START);
    if (!isSecret && !isEncrypted) draft.set(['env', name], escapeTemplates(text), field);
    else if (!VARIABLE_PATTERN.test(name))
      field.refuse(
        `${name} has a secret value, so its name may contain only letters, digits and "_"`,
      );
    else if (isSecret && isEncrypted)
      field.refuse(`${name} cannot combine an encrypted value with one from x-tendril.secret`);
    else if (isEncrypted) encrypted.set(name, text);
    else templates.set(name, toTemplate(text));
  }
  if (encrypted.size > 0) addEncrypted(draft, application, encrypted, environment.or(files));
  if (templates.size === 0) return;
  const use = { name: application.variableSecret, templates: Object.fromEntries(templates) };
  draft.add('secrets', use, environment.or(files));
}

/**
 * Moves the encrypted parts of variables into a secret, where the orchestrator decrypts them. The
 * text around them stays in templates, because it may differ by site.
 */
function addEncrypted(
  draft: ManifestDraft,
  application: ApplicationDraft,
  variables: ReadonlyMap<string, string>,
  field: ComposeField,
): void {
  const identity = `the encrypted variables of ${draft.name}`;
  const name = application.claim('secret', `${draft.name}-env`, identity, field);
  const secret = new ManifestDraft('Secret', name, field);
  const templates = [...variables].map(([variable, text]) => {
    const [start, ...parts] = text.split(ENCRYPTED_VALUE_START);
    const placeholders = parts.map((part, at) => {
      const [key, end] = [`${variable}_${at + 1}`, part.indexOf(')') + 1];
      secret.set(['data', key], ENCRYPTED_VALUE_START + part.slice(0, end), field);
      return `\0${key}\0${part.slice(end)}`;
    });
    return [variable, toTemplate(start + placeholders.join(''))];
  });
  application.secrets.set(name, secret);
  draft.add('secrets', { name, templates: Object.fromEntries(templates) }, field);
}

/**
 * Reads `NAME: value`. A name without a value takes that of the project's variable, if it is set.
 */
export function readAssignment(name: string, field: ComposeField): VariableValue | undefined {
  const { isSecret = false, spelling } = field.marks;
  if (!field.isSet) return field.origin.document.variables.get(name);
  if (spelling !== undefined)
    field.note(`is ${field.value}, as in Docker Compose; write "${spelling}" to keep it as it is`);
  return { text: field.text() ?? '', isSecret };
}

export function convertLabels(draft: ManifestDraft, { files }: ApplicationDraft): void {
  for (const entry of draft.field.at('label_file').items()) {
    const values = new Map<string, VariableValue>();
    const file = files.read(entry, { isLenient: true });
    if (file) readEnvFile(file, entry, values, { lookUp: entry.origin.document.variables.get });
    for (const [name, { isSecret, text }] of values)
      if (isSecret) entry.refuse(describeSecretMisuse(`the value of ${name}`));
      else draft.set(['containerLabels', name], text, entry);
  }
  for (const [name, field] of draft.field.at('labels').entries())
    draft.set(['containerLabels', name], field.text() ?? '', field);
}
