/**
 * Opens the secrets of instances on the node that runs them. An assignment contains them sealed, on
 * the disk too. Their contents exist only while an instance is started or its files change.
 */
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import { contentsOf, type SecretValues, type UsedSecrets } from '../../core/model/spec/secrets.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { InstanceSecrets } from '../../ports/runtime.ts';
import type { SecretFiles } from '../../ports/secret-files.ts';
import { openTexts } from './sealed-texts.ts';

export interface SecretOpenerComponents {
  /** Opens a text that was sealed to the key of this node. Throws if it was not. */
  readonly open: (sealed: string) => string;
  readonly files: SecretFiles;
}

/** An assignment, or what is left of it. */
export interface SecretUser {
  readonly spec: Pick<ServiceSpec, 'sealed'>;
}

export class SecretOpener {
  readonly #components: SecretOpenerComponents;

  constructor(components: SecretOpenerComponents) {
    this.#components = components;
  }

  /** undefined: the instance has no secrets. */
  open({ id, spec: { sealed, variant } }: Assignment): InstanceSecrets | undefined {
    if (sealed === undefined) return undefined;
    const { files: secretFiles } = this.#components;
    const { env, files, imageLogin } = contentsOf(sealed.used, this.#open(sealed), variant);
    return { env, imageLogin, writeFiles: (owner) => secretFiles.write(id, files, owner) };
  }

  /** All values of the secrets in these assignments. null: some cannot be opened. */
  valuesOf(assignments: readonly SecretUser[]): readonly string[] | null {
    const used = assignments.flatMap(({ spec }) => spec.sealed ?? []);
    try {
      return used.flatMap((sealed) => this.#open(sealed)).flatMap((one) => Object.values(one));
    } catch (error) {
      if (error instanceof CodedError) return null;
      throw error;
    }
  }

  /** After a restart: removes the files of instances that do not exist any more. */
  keepFilesOf(instances: readonly string[]): void {
    this.#components.files.keepOnly(new Set(instances));
  }

  removeFiles(instance: string): void {
    this.#components.files.remove(instance);
  }

  #open({ texts, used }: UsedSecrets): SecretValues[] {
    const values = this.#openTexts(texts);
    const lost = used.slice(values.length).map(({ name }) => name);
    if (lost.length > 0)
      throw new CodedError(
        'conflict',
        `the orchestrator could not deliver the secret ${lost.join(', ')}; apply it again, or check the orchestrator's log`,
      );
    return values;
  }

  /**
   * The parent gets a failure as a refusal. It then assigns the instance again, sealed to the
   * present key.
   */
  #openTexts(texts: readonly string[]): SecretValues[] {
    try {
      return openTexts(texts, this.#components.open);
    } catch (cause) {
      throw new CodedError(
        'node_unsuitable',
        'its secrets were sealed for a different node key',
        [],
        cause,
      );
    }
  }
}
