/** Converts the text of a Compose file in memory. */
import { resolve } from 'node:path';
import { must } from '../../../core/base/assert.ts';
import { parseYamlDocuments } from '../../manifest/yaml-documents.ts';
import { type ComposeContext, convertCompose } from '../compose.ts';
import { parseCompose } from '../parse-compose.ts';
import { type ComposeFinding, ComposeFindings, Place } from '../place.ts';

export interface Conversion {
  /** The specs by kind and name. */
  readonly specs: Readonly<Record<string, Record<string, unknown>>>;
  /** `LINE FIELD: MESSAGE` */
  readonly problems: readonly string[];
  readonly notes: readonly string[];
}

interface ConvertedManifest {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: Record<string, unknown>;
}

export function convert(text: string, given: Partial<ComposeContext> = {}): Conversion {
  const parsed = parseYamlDocuments('compose.yaml', text);
  const document = must(parsed.ok ? parsed.value[0] : undefined, 'a valid document');
  const findings = new ComposeFindings();
  const place = new Place(findings);
  const absolutePathOf = (path: string) => resolve('/project', path.replace(/^~/, '/home/ada'));
  const context = { absolutePathOf, files: new Map(), variables: {} };
  const file = parseCompose(
    document.value as Record<string, unknown>,
    given.variables ?? {},
    place,
  );
  const resources = convertCompose(file, place, { ...context, ...given });
  const written = ({ field, message, path }: ComposeFinding) =>
    `${document.placeOf(path, true).line} ${field}: ${message}`;
  const specs = resources.map(({ value }) => {
    const { kind, metadata, spec } = value as ConvertedManifest;
    return [`${kind}/${metadata.name}`, spec];
  });
  return {
    specs: Object.fromEntries(specs),
    problems: findings.problems.map(written),
    notes: findings.notes.map(written),
  };
}
