/**
 * Templates for values that depend on where an instance runs, in the environment and the files of a
 * service. `$${` stands for a literal `${`. Each template is expanded where its value is known:
 *
 *  - `${site.values.KEY}` and `${site.labels.KEY}` by the site's parent (ADR 0019);
 *  - `${site.name}`, `${cluster.name}` and `${cluster.labels.KEY}` by the node's orchestrator;
 *  - `${node.name}` and `${node.labels.KEY}` by the node.
 */
import { nearest } from '../../base/nearest.ts';
import type { ServiceSpec } from './service.ts';

export interface PlaceValues {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}

const SCOPES = ['node', 'site', 'cluster'];
const FIELDS = ['name', 'labels', 'values'];
const KNOWN = ['node.name', 'node.labels.KEY', 'site.name', 'site.labels.KEY', 'site.values.KEY'];
const TEMPLATE = /(\$?)\$\{([A-Za-z]+)\.([^{}\s]*)\}/g;
const LABEL = /^labels\.([A-Za-z0-9._/-]+)$/;
const VALUE = /^values\.([A-Za-z0-9_-]+)$/;

interface Template {
  readonly text: string;
  readonly isEscaped: boolean;
  readonly scope: string;
  readonly field: string;
  /** The key of the label or value, or undefined if the template refers to neither. */
  readonly key: string | undefined;
}

/** Replaces every template, including misspelt ones. */
function replaceTemplates(text: string, replace: (template: Template) => string): string {
  if (!text.includes('${')) return text;
  return text.replace(TEMPLATE, (found, dollar: string, scope: string, field: string) => {
    const [first = ''] = field.split('.', 1);
    const isSimilar = () =>
      nearest(scope, SCOPES) !== undefined && nearest(first, FIELDS) !== undefined;
    if (!SCOPES.includes(scope) && !isSimilar()) return found;
    const key = (LABEL.exec(field) ?? (scope === 'site' ? VALUE.exec(field) : null))?.[1];
    return replace({ text: found, isEscaped: dollar !== '', scope, field, key });
  });
}

function templatesIn(text: string): Template[] {
  const templates: Template[] = [];
  replaceTemplates(text, (template) => {
    templates.push(template);
    return '';
  });
  return templates;
}

/** Also counts what only looks like a template, because telling the two apart is the slow part. */
export function countTemplates(text: string): number {
  return text.match(TEMPLATE)?.length ?? 0;
}

/** By how many characters `withSiteValues` would lengthen `text`, given each input's length. */
export function growthBySiteValues(text: string, lengthOf: (input: string) => number): number {
  return templatesIn(text)
    .filter(isSiteInput)
    .reduce((sum, template) => sum + lengthOf(template.field) - template.text.length, 0);
}

/** Escapes `text` so that a service receives it literally, even if it looks like a template. */
export function escapeTemplates(text: string): string {
  return replaceTemplates(text, (template) => `$${template.text}`);
}

/** What is wrong with the first misspelt template in the text of a manifest. */
export function explainMisspelt(text: string): string | null {
  const wrong = templatesIn(text).find(
    ({ field, isEscaped, key, scope }) =>
      !isEscaped && !(SCOPES.includes(scope) && (field === 'name' || key !== undefined)),
  );
  return wrong
    ? `${wrong.text} is not known; expected ${KNOWN.map((name) => `\${${name}}`).join(', ')}, or $${wrong.text} for the literal text`
    : null;
}

/**
 * Expands the templates of one scope in `text`. A template that refers to a missing label is left
 * unchanged.
 */
function replaceIn(text: string, scope: 'node' | 'cluster', values: PlaceValues): string {
  return replaceTemplates(text, (template) => {
    if (template.isEscaped) return scope === 'node' ? template.text.slice(1) : template.text;
    const isSiteName = template.scope === 'site' && template.field === 'name';
    if ((isSiteName ? 'cluster' : template.scope) !== scope) return template.text;
    if (template.field === 'name') return values.name;
    const { key = '' } = template;
    if (!Object.hasOwn(values.labels, key)) return template.text;
    const value = values.labels[key] ?? '';
    // Escape the value of a cluster's label, because the node expands templates again, and must not
    // treat the value as one.
    return scope === 'cluster' ? escapeTemplates(value) : value;
  });
}

/** The fields that can contain templates. */
type Texts = Pick<ServiceSpec, 'env' | 'files'>;

function mapTexts<T extends Texts>(spec: T, change: (text: string) => string): T {
  const env = Object.fromEntries(
    Object.entries(spec.env).map(([name, value]) => [name, change(value)]),
  );
  const files = spec.files.map((file) => ({ ...file, text: change(file.text) }));
  return { ...spec, env, files };
}

function textsOf({ env, files }: Texts): string[] {
  return [...Object.values(env), ...files.map(({ text }) => text)];
}

function hasTemplate(spec: Texts): boolean {
  return textsOf(spec).some((text) => templatesIn(text).length > 0);
}

function isSiteInput({ isEscaped, key, scope }: Template): boolean {
  return !isEscaped && scope === 'site' && key !== undefined;
}

/** The values and labels of its site that a spec uses, such as `values.VAT`, sorted. */
export function siteInputsOf(spec: Texts): string[] {
  const templates = textsOf(spec).flatMap(templatesIn).filter(isSiteInput);
  return [...new Set(templates.map(({ field }) => field))].sort();
}

/**
 * Expands the templates that `siteInputsOf` finds, unless `lookUp` returns undefined. The values
 * are escaped, so that the later steps do not treat them as templates.
 */
export function withSiteValues<T extends Texts>(
  spec: T,
  lookUp: (input: string) => string | undefined,
): T {
  return mapTexts(spec, (text) =>
    replaceTemplates(text, (template) => {
      const value = isSiteInput(template) ? lookUp(template.field) : undefined;
      return value === undefined ? template.text : escapeTemplates(value);
    }),
  );
}

/** Expands the cluster templates in a spec. Returns the same object if there are none. */
export function withClusterValues<T extends Texts>(spec: T, cluster: PlaceValues): T {
  return hasTemplate(spec) ? mapTexts(spec, (text) => replaceIn(text, 'cluster', cluster)) : spec;
}

/**
 * Expands the node templates in a spec. Returns the result, which is the same object if there are
 * none, and the first label that the node lacks.
 */
export function withNodeValues<T extends Texts>(
  spec: T,
  node: PlaceValues,
): { readonly spec: T; readonly missing: string | null } {
  if (!hasTemplate(spec)) return { spec, missing: null };
  let missing: string | null = null;
  const check = (text: string): string => {
    for (const { field, isEscaped, key, scope } of templatesIn(text))
      if (!isEscaped && key !== undefined && SCOPES.includes(scope))
        if (scope !== 'node' || !Object.hasOwn(node.labels, key)) missing ??= `${scope}.${field}`;
    return replaceIn(text, 'node', node);
  };
  return { spec: mapTexts(spec, check), missing };
}
