/**
 * Recognises files of other systems that `apply` does not convert, so that such a file causes one
 * error with a next step instead of a syntax error or an error for each of its objects.
 */
import type { ErrorDetail } from '../../core/model/errors.ts';
import type { YamlDocument } from '../../formats/yaml-documents.ts';

type Fields = Readonly<Record<string, unknown>>;

interface UnsupportedFormat {
  readonly name: string;
  readonly advice: string;
  /**
   * Matches a line of a format that is not YAML. The pattern must start in the first column, so
   * that it does not match a file that is embedded in a manifest.
   */
  readonly line?: RegExp;
  readonly matches?: (document: Fields) => boolean;
}

const matchingFields = (anchor: string) =>
  `see docs/reference/other-formats.md#${anchor} for the matching fields`;

const FORMATS: readonly UnsupportedFormat[] = [
  // Margo comes before Kubernetes, because its headers have the same form.
  {
    name: 'a Margo description',
    advice:
      'apply the Compose file in its package instead (see docs/reference/other-formats.md#margo)',
    matches: ({ apiVersion }) =>
      typeof apiVersion === 'string' && /(^|\.)margo\.org\//.test(apiVersion),
  },
  { name: 'a Kubernetes manifest', advice: matchingFields('kubernetes'), matches: isKubernetes },
  {
    name: 'a Nomad job',
    advice: matchingFields('nomad'),
    line: /^job[ \t]+("[^"\n]*"|[\w-]+)[ \t]*\{/m,
    matches: (document) => 'TaskGroups' in fieldsOf(document.Job ?? document),
  },
  {
    name: 'an Oakestra SLA',
    advice: matchingFields('oakestra'),
    matches: ({ applications, sla_version }) =>
      sla_version !== undefined ||
      (Array.isArray(applications) && 'microservices' in fieldsOf(applications[0])),
  },
  {
    name: 'a Podman Quadlet unit',
    advice: matchingFields('quadlet'),
    line: /^\[(Container|Pod|Kube|Volume|Network|Image|Build)\][ \t]*$/m,
  },
];

/**
 * Returns the error for a file in an unsupported format, or null for any other file. `documents` is
 * empty if the file is not valid YAML.
 */
export function findUnsupportedFormat(
  file: string,
  text: string,
  documents: readonly YamlDocument[],
): ErrorDetail | null {
  for (const { advice, line, matches, name } of FORMATS) {
    const offset = line ? text.search(line) : -1;
    const start =
      offset >= 0
        ? { line: text.slice(0, offset).split('\n').length, column: 1 }
        : documents.find(({ value }) => matches?.(fieldsOf(value)))?.start;
    if (start)
      return {
        file,
        ...start,
        field: '',
        message: `this is ${name}, which Tendril cannot apply; ${advice}`,
      };
  }
  return null;
}

/** The built-in API groups without a domain. The names of all other groups contain a dot. */
const KUBERNETES_GROUP = /^(apps|autoscaling|batch|extensions|policy|[\w-]+\.[\w.-]+)\/v\d\w*$/;
const KUBERNETES_CORE_KIND =
  /^(ConfigMap|Endpoints|LimitRange|List|Namespace|PersistentVolume(Claim)?|Pod|ReplicationController|ResourceQuota|Secret|Service(Account)?)$/;

function isKubernetes({ apiVersion, kind, spec }: Fields): boolean {
  if (typeof apiVersion !== 'string' || typeof kind !== 'string') return false;
  // A Tendril manifest with a mistyped apiVersion gets the error that names the right one.
  const isTendril = ['runtime', 'variants', 'data'].some((field) => field in fieldsOf(spec));
  if (isTendril || apiVersion.startsWith('tendril')) return false;
  return apiVersion === 'v1' ? KUBERNETES_CORE_KIND.test(kind) : KUBERNETES_GROUP.test(apiVersion);
}

function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}
