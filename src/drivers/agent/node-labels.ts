/**
 * The labels of a node, for the templates of its services: those that it announces, with the
 * changes that its parent has sent. The changes are kept on disk, because instances also start
 * without the parent.
 */
import { isEqual } from '../../core/base/equal.ts';
import { type LabelChanges, labelChangesSchema, withChanges } from '../../core/model/labels.ts';
import type { PlaceValues } from '../../core/model/spec/templates.ts';
import type { Retries } from '../retries.ts';
import { type DocumentComponents, readOrDiscardCopy } from './damaged-documents.ts';

const DOCUMENT = 'labels.json';

export class NodeLabels implements PlaceValues {
  readonly #components: DocumentComponents & { readonly retries: Retries };
  readonly #announced: PlaceValues;
  #changes: LabelChanges = {};

  constructor(
    components: DocumentComponents & { readonly retries: Retries },
    announced: PlaceValues,
  ) {
    this.#components = components;
    this.#announced = announced;
  }

  get name(): string {
    return this.#announced.name;
  }

  get labels(): Readonly<Record<string, string>> {
    return withChanges(this.#announced.labels, this.#changes);
  }

  get changes(): LabelChanges {
    return this.#changes;
  }

  async restore(): Promise<void> {
    const parse = (text: string) => labelChangesSchema.parse(JSON.parse(text));
    this.#changes = (await readOrDiscardCopy(this.#components, DOCUMENT, parse)) ?? this.#changes;
  }

  /** Applies label changes immediately, and resolves once they are on disk. */
  async change(changes: LabelChanges): Promise<void> {
    if (isEqual(changes, this.#changes)) return;
    this.#changes = changes;
    const { retries, store } = this.#components;
    const content = new TextEncoder().encode(JSON.stringify(changes));
    await retries.untilDone('saving labels', () => store.write(DOCUMENT, content));
  }
}
