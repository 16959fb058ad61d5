/**
 * A manifest of a Service from a seed. It follows the schema, so a new field needs no line here.
 *
 *   most seeds      every value is one that its field accepts, and as unusual as that allows
 *   one seed in 5   a value here and there is of the wrong type, too large or unknown
 *
 * Each field has random numbers of its own, from the seed and the field's path: a seed keeps its
 * meaning when a field is added.
 */
import * as z from 'zod/mini';
import { chance, Prng, pick, type Random } from '../../src/core/base/prng.ts';
import { CHECK_KINDS } from '../../src/core/model/spec/health.ts';
import { serviceSchema } from '../../src/core/model/spec/service.ts';
import { COMMANDS, IMAGES, NAMES, SCRIPTS, TEXTS } from './values.ts';

type Schema = z.core.$ZodType;

/** What there is where the manifest will be applied. */
export interface FuzzEnvironment {
  readonly paths: readonly string[];
  /** Names of nodes and clusters. */
  readonly places: readonly string[];
  readonly takenPorts: readonly number[];
}

/** How often a field is written that may be left out. */
const WRITTEN = 0.25;
const WRONG_MANIFEST = 0.2;
const WRONG_VALUE = 0.15;
const WRONG_SECTION = 0.03;
const KNOWN_COMMAND = 0.7;

const SIZES = [0, 1, 2, 3, 32, 64, 256, 257, 5_000];
const NUMBERS = [0, 1, -1, 0.5, 22, 80, 1_000_000, 2 ** 31, 2 ** 53, -(2 ** 53), 1e308, 5e-324];

/**
 * Fields for which a value of the right type is not enough: it has to be harmless, or quick, or to
 * do something.
 */
const SPECIAL: Readonly<Record<string, (random: Random, seed: number) => unknown>> = {
  'metadata.name': (random, seed) => (chance(random, 0.1) ? pick(random, NAMES) : `fuzz-${seed}`),
  'spec.replicas': (random) => pick(random, [0, 1, 2, 5]),
  'spec.command': (random) => pick(random, COMMANDS),
  'spec.script': (random) => pick(random, SCRIPTS),
  // A name that could be found would be asked for at a public registry.
  'spec.image': (random) => pick(random, IMAGES),
  // Any other check would need a port that the manifest happens to have.
  'spec.health': (random) => {
    const often = { interval: '100ms', threshold: pick(random, [1, 3]) };
    return { [pick(random, CHECK_KINDS)]: { command: pick(random, COMMANDS), ...often } };
  },
  // Programs that ignore SIGTERM are waited for as long as this.
  'spec.stopGrace': (random) => pick(random, [0, 1, '100ms', '500ms']),
};

export class RandomManifests {
  readonly #values: readonly unknown[];
  /** What each schema accepts of `#values`, and its own bounds. */
  readonly #accepted = new Map<Schema, readonly unknown[]>();

  constructor({ paths, places, takenPorts }: FuzzEnvironment) {
    this.#values = [
      ...TEXTS,
      ...NAMES,
      ...places,
      ...paths,
      ...NUMBERS,
      ...takenPorts,
      true,
      false,
    ];
  }

  of(seed: number): unknown {
    return this.#write(serviceSchema, '', {
      seed,
      isWrong: chance(new Prng(seed), WRONG_MANIFEST),
    });
  }

  #write(schema: Schema, path: string, manifest: Manifest): unknown {
    const random = new Prng(Math.imul(manifest.seed, 0x9e3779b1) ^ hash(path));
    if (manifest.isWrong && chance(random, path.includes('.') ? WRONG_VALUE : WRONG_SECTION))
      return pick(random, [null, [], {}, [[]], ...this.#values]);
    const special = SPECIAL[path];
    if (special && (path !== 'spec.command' || chance(random, KNOWN_COMMAND)))
      return special(random, manifest.seed);
    const { def } = (schema as z.core.$ZodTypes)._zod;
    switch (def.type) {
      case 'optional':
      case 'nullable':
      case 'default':
      case 'prefault':
        return this.#write(def.innerType, path, manifest);
      case 'object':
        return this.#object(def.shape as Readonly<Record<string, Schema>>, path, manifest, random);
      case 'array': {
        const elements = [0, 1, 2].map((index) =>
          this.#write(def.element, `${path}[${index}]`, manifest),
        );
        return this.#ofSomeSize(schema, elements, random, (size) => Array(size).fill(elements[0]));
      }
      case 'record': {
        const name = String(this.#write(def.keyType, `${path}.{}`, manifest));
        const value = this.#write(def.valueType, `${path}.*`, manifest);
        const ofSize = (size: number) =>
          Object.fromEntries(
            Array.from({ length: size }, (_, index) => [index === 0 ? name : `key${index}`, value]),
          );
        return this.#ofSomeSize(schema, ofSize(1), random, ofSize);
      }
      case 'union':
        return this.#write(pick(random, def.options), path, manifest);
      default:
        return pick(random, this.#acceptedBy(schema));
    }
  }

  #object(
    shape: Readonly<Record<string, Schema>>,
    path: string,
    manifest: Manifest,
    random: Random,
  ): unknown {
    const fields: [string, unknown][] = [];
    for (const [name, field] of Object.entries(shape)) {
      const at = path === '' ? name : `${path}.${name}`;
      const mayBeMissing = accepts(field, undefined) && SPECIAL[at] === undefined;
      if (!mayBeMissing || chance(random, WRITTEN))
        fields.push([name, this.#write(field, at, manifest)]);
    }
    if (manifest.isWrong && chance(random, WRONG_SECTION))
      fields.push([String(pick(random, this.#values)), 1]);
    // A field of its own, also where it is called __proto__.
    return Object.fromEntries(fields);
  }

  /** Mostly `few`; else so many that the schema just accepts them, or fewer. */
  #ofSomeSize<T>(schema: Schema, few: T, random: Random, ofSize: (size: number) => T): T {
    if (chance(random, 0.7)) return few;
    const some = ofSize(pick(random, SIZES));
    return accepts(schema, some) ? some : few;
  }

  #acceptedBy(schema: Schema): readonly unknown[] {
    const known = this.#accepted.get(schema);
    if (known) return known;
    const { def, bag } = (schema as z.core.$ZodTypes)._zod;
    const own =
      def.type === 'literal'
        ? def.values
        : def.type === 'enum'
          ? Object.values(def.entries)
          : [bag.minimum, bag.maximum];
    const accepted = [...own, ...this.#values].filter(
      (value) => value !== undefined && accepts(schema, value),
    );
    this.#accepted.set(schema, accepted);
    return accepted;
  }
}

interface Manifest {
  readonly seed: number;
  readonly isWrong: boolean;
}

function accepts(schema: Schema, value: unknown): boolean {
  return z.safeParse(schema, value).success;
}

/** FNV-1a. */
function hash(text: string): number {
  let sum = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) sum = Math.imul(sum ^ text.charCodeAt(at), 0x01000193);
  return sum;
}
