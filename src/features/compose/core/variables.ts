/** The variables that a Compose file can read, in layers. */

type VariableValues = Readonly<Record<string, string | undefined>>;

/**
 * An earlier layer takes precedence over a later one, and all of them over the project's `.env`.
 */
export interface VariableLayers {
  /** Values that may end up only in Secrets (compose/secrets-stay-sealed). */
  readonly secrets?: VariableValues;
  /** The values of the site for which the project is converted. */
  readonly site?: VariableValues;
  readonly shell?: VariableValues;
}

export interface VariableValue {
  readonly text: string;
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
    for (const layer of ['secrets', 'site', 'shell'] as const) {
      const values = layers[layer] ?? {};
      const text = Object.hasOwn(values, name) ? values[name] : undefined;
      if (text !== undefined) return { text, isSecret: layer === 'secrets' };
    }
    return undefined;
  });
}

export function describeSecretMisuse(name: string): string {
  return `${name} is a secret, so it can be used only in the values of environment and in secrets`;
}
