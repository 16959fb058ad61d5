/**
 * Removes mqtt-packet's cache of encoded packet lengths, which has no option. Each of its 16,384
 * entries is a slice of Node's buffer pool, and can keep 8 KiB alive for as long as Tendril runs.
 */
import { readFileSync } from 'node:fs';

const CACHING = 'if (num < 16384) varByteIntCache[num] = buffer';

/** A plugin for esbuild. It fails the build if a new version of mqtt-packet caches differently. */
export const withoutMqttLengthCache = {
  name: 'without-mqtt-length-cache',
  setup({ onLoad }) {
    onLoad({ filter: /mqtt-packet[\\/]writeToStream\.js$/ }, ({ path }) => {
      const source = readFileSync(path, 'utf8');
      if (!source.includes(CACHING))
        throw new Error('the cache of mqtt-packet has changed; update mqtt-length-cache.mjs');
      return { contents: source.replace(CACHING, '') };
    });
  },
};
