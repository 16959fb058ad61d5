/**
 * Loads the files of a project into one document, in Docker Compose's order: each file is parsed,
 * interpolated and rewritten to long forms, gets its `extends` and `include` resolved, and is then
 * merged into the files before it.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import {
  type ComposeField,
  ConversionStopped,
  type SourceDocument,
  startOf,
  stopAtProblems,
} from './field.ts';
import { checkFields } from './field-table.ts';
import { composeLimits } from './limits.ts';
import { toLongForms } from './long-forms.ts';
import { mergeFields } from './merge.ts';
import { type ParsedFiles, parseComposeYaml } from './parse-yaml.ts';
import { folderOf, type ProjectFiles } from './project-files.ts';
import { readDotEnv, withEnvFiles } from './project-variables.ts';
import { substituteVariables } from './substitute.ts';
import type { VariableScope } from './variables.ts';

export interface ComposeText {
  /** Relative to the project. */
  readonly path: string;
  readonly text: string;
}

/** Where the files of a project, or of an included project, find their paths and variables. */
type ProjectContext = Omit<SourceDocument, 'file'>;

const SECTIONS = ['services', 'networks', 'volumes', 'secrets', 'configs', 'models'];

export class ProjectLoader {
  readonly #files: ProjectFiles;
  readonly #parsedFiles: ParsedFiles;
  /** The files that `extends` has loaded, for each scope of variables. */
  readonly #bases = new Map<VariableScope, Map<string, ComposeField>>();
  #loaded = 0;

  constructor(files: ProjectFiles, parsedFiles: ParsedFiles) {
    this.#files = files;
    this.#parsedFiles = parsedFiles;
  }

  /** Returns the last `name` in the files, which the rest of the files can use as a variable. */
  findName(texts: readonly ComposeText[], context: ProjectContext): string | undefined {
    const names = texts
      .filter(({ text }) => /^["']?name["']?[ \t]*:|^[ \t]*\{/m.test(text))
      .flatMap(({ path, text }) =>
        parseComposeYaml(text, { ...context, file: path }, this.#parsedFiles),
      )
      .map((root) => substituteVariables(root.at('name')).word());
    return names.findLast((name) => name !== undefined);
  }

  /** `chain` lists the files that include these ones. */
  load(
    texts: readonly ComposeText[],
    context: ProjectContext,
    chain: readonly string[] = [],
  ): ComposeField {
    let project = startOf({ ...context, file: texts[0]?.path ?? '' });
    for (const text of texts)
      for (const document of this.#parse(text, context)) {
        const included = this.#include(document.at('include'), [...chain, text.path]);
        const layers = [included, this.#withBases(document)];
        project = layers.reduce((all, layer) => mergeFields(all, layer), project);
      }
    return project;
  }

  #parse({ path, text }: ComposeText, context: ProjectContext): ComposeField[] {
    const document = { ...context, file: path };
    if (++this.#loaded > composeLimits.composeFiles)
      startOf(document).stop(`the project loads more than ${composeLimits.composeFiles} files`);
    return parseComposeYaml(text, document, this.#parsedFiles).map((written) => {
      const root = substituteVariables(written);
      root.entries();
      const count = root.at('services').entries().length;
      if (count > limits.manifestDocuments)
        root.at('services').refuse(`has ${count}; the maximum is ${limits.manifestDocuments}`);
      stopAtProblems(root);
      return toLongForms(root);
    });
  }

  #read(field: ComposeField): ComposeText {
    if (/^(\w+:\/\/|git@)/.test(field.text() ?? ''))
      field.stop('remote files are not supported: copy the file into the project');
    const file = this.#files.read(field);
    if (file === undefined) throw new ConversionStopped();
    return file;
  }

  /** Returns a document with the resources of all included projects. */
  #include(list: ComposeField, chain: readonly string[]): ComposeField {
    const sections = new Map(SECTIONS.map((name) => [name, new Map<string, ComposeField>()]));
    for (const entry of list.items()) {
      const project = this.#loadIncluded(entry, chain);
      const extension = project.at('x-tendril');
      if (extension.isSet) extension.note('has no effect in an included file');
      const own = project.entries().filter(([key]) => ![...SECTIONS, 'x-tendril'].includes(key));
      checkFields(project.with(new Map(own)), '');
      for (const [section, all] of sections)
        for (const [name, field] of project.at(section).entries()) {
          const earlier = all.get(name);
          if (earlier && !isSameValue(earlier, field))
            field.stop(
              `is also defined in ${earlier.place.file}:${earlier.place.line}: rename one`,
            );
          all.set(name, field);
        }
    }
    const used = [...sections].filter(([, all]) => all.size > 0);
    const fields = new Map(used.map(([section, all]) => [section, list.with(all, {})]));
    return list.with(fields.size > 0 ? fields : null, {});
  }

  #loadIncluded(entry: ComposeField, chain: readonly string[]): ComposeField {
    checkFields(entry, 'include');
    const texts = entry
      .at('path')
      .items()
      .map((path) => this.#read(path));
    const first = texts[0] ?? entry.stop('expected the path of a Compose file');
    const repeated = texts.find(({ path }) => chain.includes(path));
    if (repeated)
      entry.stop(`files include each other in a cycle: ${describeCycle(chain, repeated.path)}`);
    const directory = entry.at('project_directory');
    const folder = directory.isSet
      ? (this.#files.find(directory)?.path ?? '')
      : folderOf(first.path);
    const named = entry.at('env_file').items();
    const envFiles =
      named.length > 0
        ? named.map((field) => this.#files.read(field, { isLenient: true }))
        : [readDotEnv(this.#files, entry, folder)];
    const { findings, variables: outer } = entry.origin.document;
    const variables = withEnvFiles(outer, envFiles, entry);
    return this.load(texts, { findings, folder, variables }, chain);
  }

  /** Merges each service of a document into the service that it extends. */
  #withBases(document: ComposeField): ComposeField {
    const services = document.at('services');
    if (!(services.value instanceof Map && document.value instanceof Map)) return document;
    const names = [...services.value.keys()];
    const resolved = new Map(names.map((name) => [name, this.#extend(document, name, [])]));
    return document.with(new Map([...document.value, ['services', services.with(resolved)]]));
  }

  #extend(document: ComposeField, name: string, chain: readonly string[]): ComposeField {
    const service = document.at('services', name);
    const reference = service.at('extends');
    if (!reference.isSet) return service;
    checkFields(reference, 'services.*.extends');
    const own = `${name} in ${service.place.file}`;
    if (chain.includes(own))
      reference.stop(`services extend each other in a cycle: ${describeCycle(chain, own)}`);
    if (chain.length >= composeLimits.composeDepth)
      reference.stop(`has more than ${composeLimits.composeDepth} levels`);
    const file = reference.at('file');
    const other = file.isSet ? this.#loadBase(file) : document;
    const base = reference.at('service').word() ?? reference.stop('expected a service');
    if (!other.at('services').has(base))
      reference.stop(`there is no service ${base} in ${other.place.file}`);
    const inherited = this.#extend(other, base, [...chain, own]);
    return mergeFields(inherited, service, `/services/${name}`);
  }

  #loadBase(file: ComposeField): ComposeField {
    const text = this.#read(file);
    const { findings, variables } = file.origin.document;
    const known = this.#bases.get(variables) ?? new Map<string, ComposeField>();
    const context = { findings, variables, folder: folderOf(text.path) };
    const document =
      known.get(text.path) ??
      this.#parse(text, context).reduce(
        (all, one) => mergeFields(all, one),
        startOf({ ...context, file: text.path }),
      );
    this.#bases.set(variables, known.set(text.path, document));
    return document;
  }
}

export function describeCycle(chain: readonly string[], repeated: string): string {
  return [...chain.slice(chain.indexOf(repeated)), repeated].join(' -> ');
}

/** Two included projects may both declare a resource, such as a network, if they agree. */
function isSameValue(one: ComposeField, other: ComposeField): boolean {
  const [a, b] = [one.value, other.value];
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, at) => isSameValue(item, b[at] ?? other));
  if (a instanceof Map && b instanceof Map)
    return a.size === b.size && [...a].every(([key, field]) => isSameValue(field, other.at(key)));
  return a === b;
}
