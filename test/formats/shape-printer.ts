/** Prints TypeScript types as the JSON that they describe, with one line for each field. */
import { type Checker, SymbolFlags, type Type, TypeFlags } from 'typescript/sync';
import { must } from '../../src/core/base/assert.ts';

/** The fields that tell the members of a union apart. */
const TAGS = ['type', 'do', 'runtime', 'kind', 'step', 'op'];

export class ShapePrinter {
  readonly #checker: Checker;
  readonly #roots: ReadonlyMap<string, Type>;
  readonly #rootNames = new Map<number, string>();
  readonly #printed = new Map<number, string>();
  /** The fields of each object by its name. Equal objects are printed once. */
  readonly #blocks = new Map<string, string>();
  readonly #namesByFields = new Map<string, string>();

  constructor(checker: Checker, roots: ReadonlyMap<string, Type>) {
    this.#checker = checker;
    this.#roots = roots;
    for (const [name, { id }] of roots) if (!this.#rootNames.has(id)) this.#rootNames.set(id, name);
  }

  print(): string {
    const aliases = [...this.#roots].flatMap(([name, type]) => {
      const shape = this.#describe(type, name);
      return shape === name ? [] : `${name} = ${shape}\n`;
    });
    const objects = [...this.#blocks].map(([name, fields]) => `${name} {\n${fields}}\n`);
    return [...aliases, ...objects].sort().join('');
  }

  #describe(type: Type, path: string): string {
    const known = this.#printed.get(type.id);
    if (known !== undefined) return known;
    const name = this.#rootNames.get(type.id) ?? path;
    this.#printed.set(type.id, name); // ends the recursion of a type that contains itself
    const shape = this.#describeNew(type, name);
    this.#printed.set(type.id, shape);
    return shape;
  }

  #describeNew(type: Type, name: string): string {
    const checker = this.#checker;
    if (type.isUnionType()) return this.#describeUnion(type.getTypes(), name);
    // A branded string is a plain string in JSON.
    const plain = type.isIntersectionType() && type.getTypes().find((one) => !one.isObjectType());
    if (plain) return this.#describe(plain, name);
    if (!type.isObjectType() && !type.isIntersectionType()) return checker.typeToString(type);
    if (type.isTypeReference() && (checker.isArrayType(type) || checker.isTupleType(type))) {
      const items = checker.getTypeArguments(type).map((one) => this.#describe(one, `${name}[]`));
      return checker.isArrayType(type) ? `Array<${items[0]}>` : `[${items.join(', ')}]`;
    }
    const symbol = type.getSymbol();
    const isNamed = symbol !== undefined && (symbol.flags & SymbolFlags.Interface) !== 0;
    if (isNamed && symbol.declarations[0]?.path.includes('node_modules')) return symbol.name;
    return this.#describeObject(type, isNamed ? symbol.name : name);
  }

  #describeUnion(all: readonly Type[], name: string): string {
    const members = all.filter(({ flags }) => (flags & TypeFlags.Undefined) === 0);
    const shapes = members.map((one) =>
      this.#describe(one, members.length > 1 ? name + this.#findTag(one) : name),
    );
    const sorted = [...new Set(shapes)].sort();
    const line = sorted.join(' | ').replace('false | true', 'boolean');
    return line.length <= 100 ? line || 'never' : sorted.join('\n    | ');
  }

  #findTag(member: Type): string {
    if (!member.isObjectType() && !member.isIntersectionType()) return '';
    for (const tag of TAGS) {
      const field = this.#checker.getPropertyOfType(member, tag);
      const type = field && this.#checker.getTypeOfSymbol(field);
      if (type?.isStringLiteralType()) return `(${type.value})`;
    }
    return '';
  }

  #describeObject(type: Type, wanted: string): string {
    const checker = this.#checker;
    const symbols = checker
      .getPropertiesOfType(type)
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
    const types = symbols.length === 0 ? [] : checker.getTypeOfSymbol(symbols);
    const lines = symbols.map(({ flags, name }, at) => {
      const shape = this.#describe(must(types[at], name), `${wanted}.${name}`);
      return `  ${name}${flags & SymbolFlags.Optional ? '?' : ''}: ${shape}\n`;
    });
    for (const { valueType } of checker.getIndexInfosOfType(type)) {
      const shape = this.#describe(valueType, `${wanted}.*`);
      if (lines.length === 0) return `Record<${shape}>`;
      lines.push(`  *: ${shape}\n`);
    }
    const fields = lines.join('');
    const equal = this.#namesByFields.get(fields);
    if (equal !== undefined) return equal;
    let name = wanted;
    while (this.#blocks.has(name)) name += "'";
    this.#blocks.set(name, fields);
    this.#namesByFields.set(fields, name);
    return name;
  }
}
