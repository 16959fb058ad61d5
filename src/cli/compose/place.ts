/** A field of a Compose file, with the problems and notes about it. */
import { formatPath } from '../../core/model/validation.ts';
import type { DocumentPath } from '../manifest/yaml-documents.ts';

export interface ComposeFinding {
  readonly path: DocumentPath;
  readonly field: string;
  readonly message: string;
}

/** The problems and notes found in a file. */
export class ComposeFindings {
  /** Things that Tendril cannot do as the author expects. They cause the file to be refused. */
  readonly problems: ComposeFinding[] = [];
  /** Things that have no effect but do no harm. */
  readonly notes: ComposeFinding[] = [];
}

export class Place {
  readonly path: DocumentPath;
  readonly #findings: ComposeFindings;

  constructor(findings: ComposeFindings, path: DocumentPath = []) {
    this.#findings = findings;
    this.path = path;
  }

  at(...path: DocumentPath): Place {
    return new Place(this.#findings, [...this.path, ...path]);
  }

  refuse(message: string): void {
    this.#findings.problems.push(this.#finding(message));
  }

  note(message: string): void {
    this.#findings.notes.push(this.#finding(message));
  }

  #finding(message: string): ComposeFinding {
    return { path: this.path, field: formatPath(this.path), message };
  }
}
