/** The variables that a Compose file can read, in layers. */

type VariableValues = Readonly<Record<string, string | undefined>>;

/**
 * An earlier layer takes precedence over a later one, and all of them over the project's `.env`.
 */
export interface VariableLayers {
  /** A Secret whose keys are variables. Only the node sees their values. */
  readonly secret?: { readonly name: string; readonly keys: readonly string[] } | undefined;
  /** The values of the site for which the project is converted. */
  readonly site?: VariableValues;
  readonly shell?: VariableValues;
}

export interface VariableValue {
  readonly text: string;
  /** The text contains placeholders for secret values, and is usable only with `toTemplate`. */
  readonly isSecret: boolean;
}

export type VariableLookUp = (name: string) => VariableValue | undefined;

export class VariableScope {
  readonly get: VariableLookUp;

  constructor(get: VariableLookUp) {
    this.get = get;
  }

  /** Adds a layer below the existing ones. */
  withDefaults(defaults: ReadonlyMap<string, VariableValue>): VariableScope {
    return new VariableScope((name) => this.get(name) ?? defaults.get(name));
  }

  /** Adds a variable above the existing ones. */
  withValue(own: string, text: string): VariableScope {
    return new VariableScope((name) => (name === own ? { text, isSecret: false } : this.get(name)));
  }
}

/** Creates the outermost scope, which adds every name that is looked up to `used`. */
export function createScope(layers: VariableLayers, used: Set<string>): VariableScope {
  return new VariableScope((name) => {
    used.add(name);
    // A site's value cannot contain a NUL, so it cannot forge a placeholder.
    if (layers.secret?.keys.includes(name)) return { text: `\0${name}\0`, isSecret: true };
    for (const layer of ['site', 'shell'] as const) {
      const values = layers[layer] ?? {};
      const text = Object.hasOwn(values, name) ? values[name] : undefined;
      if (text !== undefined) return { text, isSecret: false };
    }
    return undefined;
  });
}

/** Converts a value with placeholders to an entry of `secrets[].templates`. */
export function toTemplate(text: string): string {
  const parts = text.split('\0');
  return parts.map((part, at) => (at % 2 ? `\${${part}}` : part.split('$').join('$$'))).join('');
}

export function describeSecretMisuse(name: string): string {
  return `${name} is a secret, so it can be used only in the values of environment and in secrets`;
}
