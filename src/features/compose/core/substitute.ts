/**
 * Substitutes the variables in one document.
 *
 *  - compose/secrets-stay-sealed: The converter never sees the value of a secret variable. Its
 *    placeholder appears only in the templates of a service's secrets.
 *  - compose/values-are-literal: The value of a variable never becomes a Tendril template.
 */
import type { ComposeField, FieldOrigin } from './field.ts';
import { InterpolationError, interpolate } from './interpolate.ts';
import { describeSecretMisuse, type VariableLookUp } from './variables.ts';

/** Returns the document with variables replaced in its values. Keys stay as they are. */
export function substituteVariables(root: ComposeField): ComposeField {
  const noted = new Set<string>();
  const visit = (field: ComposeField): ComposeField => {
    const { value } = field;
    if (typeof value === 'string') return value.includes('$') ? expand(field, value, noted) : field;
    if (value === null) return field;
    if (Array.isArray(value)) return field.with(value.map(visit));
    // Extensions at the top level only hold anchors, which have been expanded by now.
    const kept = [...value].filter(([key]) => field !== root || !/^x-(?!tendril$)/.test(key));
    return field.with(new Map(kept.map(([key, child]) => [key, visit(child)])));
  };
  return visit(root);
}

function expand(field: ComposeField, written: string, noted: Set<string>): ComposeField {
  const { document, path } = field.origin;
  // Each reference costs as much as a value, even if it expands to nothing.
  for (const _ of written.matchAll(/\$[\w{]/g)) field.count('');
  // Files use `$PWD/data` for a path in the project, which no node has at the user's location.
  const lookUp: VariableLookUp = isPathField(path)
    ? document.variables.withValue('PWD', '.').get
    : document.variables.get;
  const [section, , name] = path;
  const isDefault = section === 'x-tendril' && path[1] === 'defaults';
  const extended = isDefault ? name : section === 'services' && name === 'x-tendril' && path[3];
  // The name and the target of the project are decided on the user's machine.
  const isTarget = section === 'x-tendril' && !isDefault && path[1] !== 'backup';
  const isLocal = section === 'name' || isTarget;
  try {
    const { secret, text, unset } = interpolate(
      written,
      TEMPLATE_FIELDS.includes(extended) ? refusingDollars(lookUp) : lookUp,
      isLocal ? undefined : document.findings.standIn,
    );
    if (unset[0] !== undefined && (isPathField(path) || isImageField(path)))
      throw new InterpolationError(
        `needs the variable ${unset[0]}: it is not set; to leave it empty, write \${${unset[0]}:-}`,
      );
    for (const name of unset) {
      if (!noted.has(name)) field.note(`the variable ${name} is not set, so its value is empty`);
      noted.add(name);
      if (!document.findings.unset.has(name)) document.findings.unset.set(name, field.place);
    }
    if (secret !== undefined && !isEnvironmentValue(path, written))
      return field.with(field.refuse(describeSecretMisuse(secret)) ?? null);
    const expanded = field.with(text, { ...field.marks, isSecret: secret !== undefined });
    expanded.count();
    return expanded;
  } catch (error) {
    if (!(error instanceof InterpolationError)) throw error;
    return field.with(field.refuse(error.message) ?? null);
  }
}

/** The fields of `x-tendril` in which the file itself may write templates. */
const TEMPLATE_FIELDS: readonly unknown[] = ['env', 'files', 'secrets'];

/** Enforces compose/values-are-literal where values are not escaped. */
function refusingDollars(lookUp: VariableLookUp): VariableLookUp {
  return (name) => {
    const value = lookUp(name);
    if (!value?.text.includes('$')) return value;
    throw new InterpolationError(
      `the variable ${name} contains a dollar sign, which x-tendril would read as a template; use the variable outside x-tendril`,
    );
  };
}

function isPathField([section, , name]: FieldOrigin['path']): boolean {
  return section === 'services' ? name === 'volumes' || name === 'env_file' : name === 'file';
}

function isImageField([section, , name]: FieldOrigin['path']): boolean {
  return section === 'services' && name === 'image';
}

/** In the list form, the name before `=` must be free of variables, because it is not sealed. */
function isEnvironmentValue(path: FieldOrigin['path'], written: string): boolean {
  const [section, , name, key] = path;
  if (section !== 'services' || name !== 'environment' || path.length !== 4) return false;
  return typeof key === 'string' || /^[^$=]+=/.test(written);
}
