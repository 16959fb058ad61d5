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
    const file = application.files.read(entry.at('path'), { isRequired });
    const lookUp = entry.origin.document.variables.get;
    if (file) readEnvFile(file, entry, values, { lookUp, isRaw });
  }
  for (const [name, field] of environment.entries()) {
    const value = readAssignment(name, field);
    if (value === undefined) values.delete(name);
    else values.set(name, value);
  }
  const templates = new Map<string, string>();
  let encrypted: ManifestDraft | undefined;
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
    else if (isEncrypted) {
      encrypted ??= addSecret(draft, application, field);
      encrypted.set(['data', name], text, field);
    } else templates.set(name, toTemplate(text));
  }
  if (templates.size === 0) return;
  const use = { name: application.variableSecret, templates: Object.fromEntries(templates) };
  draft.add('secrets', use, environment.or(files));
}

/** The orchestrator decrypts only the values of secrets, which no view shows. */
function addSecret(draft: ManifestDraft, application: ApplicationDraft, field: ComposeField) {
  const name = application.claim(
    'secret',
    `${draft.name}-env`,
    `the encrypted variables of ${draft.name}`,
    field,
  );
  const secret = new ManifestDraft('Secret', name, field);
  application.secrets.set(name, secret);
  draft.add('secrets', { name }, field);
  return secret;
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
    const file = files.read(entry);
    if (file) readEnvFile(file, entry, values, { lookUp: entry.origin.document.variables.get });
    for (const [name, { isSecret, text }] of values)
      if (isSecret) entry.refuse(describeSecretMisuse(`the value of ${name}`));
      else draft.set(['containerLabels', name], text, entry);
  }
  for (const [name, field] of draft.field.at('labels').entries())
    draft.set(['containerLabels', name], field.text() ?? '', field);
}
