import { describe, expect, it } from 'vitest';
import { findBetterDestination } from './better-destination.ts';

const munich = { latitude: 48.137, longitude: 11.575 };
const garching = { latitude: 48.249, longitude: 11.651 };
const potsdam = { latitude: 52.391, longitude: 13.064 };
const berlin = { latitude: 52.52, longitude: 13.405 };
const mountainView = { latitude: 37.386, longitude: -122.084 };

const destination = (name: string, position: typeof munich, measuredMs?: number) => ({
  name,
  position,
  measuredMs,
});

describe('a better destination for a group of users', () => {
  it.each([
    [
      'is the nearest one that is clearly nearer',
      munich,
      50,
      potsdam,
      [['garching', garching]],
      'garching',
    ],
    ['is none if the others are as far', munich, 50, potsdam, [['berlin', berlin]], null],
    [
      'is the next nearest if the present one is beside them',
      munich,
      50,
      munich,
      [
        ['garching', garching],
        ['potsdam', potsdam],
      ],
      'garching',
    ],
    [
      'is none if light alone would take longer',
      mountainView,
      50,
      mountainView,
      [['munich', munich]],
      null,
    ],
    [
      'may be far if they are served even worse',
      mountainView,
      120,
      mountainView,
      [['munich', munich]],
      'munich',
    ],
  ] as const)('%s', (_, position, latencyMs, from, destinations, expected) => {
    const found = findBetterDestination(
      { position, latencyMs },
      from,
      destinations.map(([name, at]) => destination(name, at)),
    );
    expect(found?.name ?? null).toBe(expected);
  });

  it('is chosen by measured round trips before distances', () => {
    const destinations = [destination('near', garching, 60), destination('far', potsdam, 12)];
    expect(
      findBetterDestination({ position: munich, latencyMs: 50 }, munich, destinations)?.name,
    ).toBe('far');
    const slow = [destination('near', garching, 60)];
    expect(findBetterDestination({ position: munich, latencyMs: 50 }, munich, slow)).toBeNull();
  });
});
