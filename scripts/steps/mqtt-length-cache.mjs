/**
 * Removes the cache of encoded packet lengths from the mqtt-packet 9 that the MQTT client uses.
 * Each of its 16,384 entries is a slice of Node's buffer pool, and keeps that pool alive for as
 * long as Tendril runs. mqtt-packet 10 has fixed this.
 */
import { readFileSync } from 'node:fs';

const CACHING = 'if (num < 16384) varByteIntCache[num] = buffer';

/** A plugin for esbuild. It fails the build if a new version of mqtt-packet caches differently. */
export const withoutMqttLengthCache = {
  name: 'without-mqtt-length-cache',
  setup({ onLoad }) {
    onLoad(
      { filter: /mqtt[\\/]node_modules[\\/]mqtt-packet[\\/]writeToStream\.js$/ },
      ({ path }) => {
        const source = readFileSync(path, 'utf8');
        if (!source.includes(CACHING))
          throw new Error('the cache of mqtt-packet has changed; update mqtt-length-cache.mjs');
        return { contents: source.replace(CACHING, '') };
      },
    );
  },
};
