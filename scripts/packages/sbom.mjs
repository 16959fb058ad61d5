/**
 * The software bill of materials of a package, in CycloneDX 1.5. `npm sbom` cannot produce it,
 * because only the build knows which development dependencies it has bundled.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** `folders` are those of the npm packages whose code is included. `node` may be null. */
export function formatSbom(manifest, folders, node) {
  const libraries = folders
    .map((folder) => describe(JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))))
    .sort((a, b) => a.purl.localeCompare(b.purl, 'en'));
  const components = [...new Map(libraries.map((one) => [one.purl, one])).values()];
  if (node)
    components.push({
      type: 'platform',
      name: 'node',
      version: node.version,
      purl: `pkg:generic/node@${node.version}`,
      cpe: `cpe:2.3:a:nodejs:node.js:${node.version}:*:*:*:*:*:*:*`,
    });
  const component = { type: 'application', name: manifest.name, version: manifest.version };
  const sbom = { bomFormat: 'CycloneDX', specVersion: '1.5', version: 1, metadata: { component } };
  return `${JSON.stringify({ ...sbom, components }, null, 2)}\n`;
}

function describe({ license, name, version }) {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  const licenses = typeof license === 'string' ? [{ expression: license }] : [];
  return { type: 'library', name, version, purl, licenses };
}
