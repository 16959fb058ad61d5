/**
 * Templates for values that depend on where an instance runs: `${node.name}`, `${node.labels.KEY}`,
 * `${cluster.name}` and `${cluster.labels.KEY}` in the environment and the files of a service.
 * `$${` stands for a literal `${`. A node's orchestrator expands the cluster templates, and the
 * node expands the node templates.
 */
import { nearest } from '../../base/nearest.ts';
import type { ServiceSpec } from './service.ts';

export interface PlaceValues {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}

const SCOPES = ['node', 'cluster'];
const FIELDS = ['name', 'labels'];
const KNOWN = SCOPES.flatMap((scope) => [`\${${scope}.name}`, `\${${scope}.labels.KEY}`]);
const LABEL = /^labels\.([A-Za-z0-9._/-]+)$/;

interface Template {
  readonly text: string;
  readonly isEscaped: boolean;
  readonly scope: string;
  readonly field: string;
  /** The key of the label, or undefined if the template does not refer to a label. */
  readonly key: string | undefined;
}

/** Replaces every template, including misspelt ones. */
function replaceTemplates(text: string, replace: (template: Template) => string): string {
  return text.replace(
    /(\$?)\$\{([A-Za-z]+)\.([^{}\s]*)\}/g,
    (found, dollar: string, scope: string, field: string) => {
      const [first = ''] = field.split('.', 1);
      const isSimilar = () =>
        nearest(scope, SCOPES) !== undefined && nearest(first, FIELDS) !== undefined;
      if (!SCOPES.includes(scope) && !isSimilar()) return found;
      const key = LABEL.exec(field)?.[1];
      return replace({ text: found, isEscaped: dollar !== '', scope, field, key });
    },
  );
}

function templatesIn(text: string): Template[] {
  const templates: Template[] = [];
  replaceTemplates(text, (template) => {
    templates.push(template);
    return '';
  });
  return templates;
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
    ? `${wrong.text} is not known; expected ${KNOWN.join(', ')}, or $${wrong.text} for the literal text`
    : null;
}

/**
 * Expands the templates of one scope in `text`. A template that refers to a missing label is left
 * unchanged.
 */
function replaceIn(text: string, scope: 'node' | 'cluster', values: PlaceValues): string {
  return replaceTemplates(text, (template) => {
    if (template.isEscaped) return scope === 'node' ? template.text.slice(1) : template.text;
    if (template.scope !== scope) return template.text;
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

function hasTemplate({ env, files }: Texts): boolean {
  const texts = [...Object.values(env), ...files.map(({ text }) => text)];
  return texts.some((text) => templatesIn(text).length > 0);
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
    for (const { isEscaped, key, scope } of templatesIn(text))
      if (!isEscaped && key !== undefined && SCOPES.includes(scope))
        if (scope === 'cluster' || !Object.hasOwn(node.labels, key))
          missing ??= `${scope}.labels.${key}`;
    return replaceIn(text, 'node', node);
  };
  return { spec: mapTexts(spec, check), missing };
}
