/** Syntax trees of the shipped code, for rules that a search of the text cannot check. */
import { type Node, type Program, parseSync } from 'oxc-parser';
import { isForTests, type SourceFile, sourceFiles } from './source-files.ts';

export interface ParsedFile extends SourceFile {
  readonly program: Program;
  /** Every node of the tree. */
  readonly nodes: readonly Node[];
}

/** The files of `src` and `web`, without tests. */
export function shippedFiles(): readonly ParsedFile[] {
  return sourceFiles()
    .filter((file) => /^(src|web)\//.test(file.path) && !isForTests(file))
    .map(parseFile);
}

export function parseFile(file: SourceFile): ParsedFile {
  const { program } = parseSync(file.path, file.text);
  const nodes: Node[] = [];
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return;
    if ('type' in value && 'start' in value) nodes.push(value as Node);
    for (const child of Object.values(value)) visit(child);
  };
  visit(program);
  return { ...file, program, nodes };
}

export function textOf({ text }: ParsedFile, { start, end }: Node): string {
  return text.slice(start, end);
}

/** Such as `src/main.ts:12`. */
export function locationOf({ path, text }: ParsedFile, { start }: Node): string {
  return `${path}:${text.slice(0, start).split('\n').length}`;
}
