import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { reportedReason } from '../../core/model/messages/messages.ts';
import { formatDiff } from '../commands/diff.ts';
import { printable } from '../shell.ts';
import { formatAge } from './age.ts';
import { readableBytes, readableCpu } from './amounts.ts';
import { formatYaml } from './document.ts';
import { formatFields } from './fields.ts';
import { formatJson } from './json.ts';
import { painter } from './painter.ts';
import { formatTable } from './table.ts';

describe("users' text", () => {
  const diffOf = (value: unknown) => formatDiff(painter(false), 'a', '', formatYaml(value));

  it.each([
    ['Persian', 'می\u200cخواهم'],
    ['a joined emoji', '👩\u200d💻 ❤\ufe0f\u200d🔥'],
    ['a flag', '🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}'],
    ['direction marks', 'שלום\u200f abc\u200e \u061c\u0600١'],
    ['Thai', 'ภาษา\u200bไทย'],
    ['German', 'Auf\u200clage Schiff\u00adfahrt\u00a0'],
  ])('is shown as it is: %s', (_, text) => {
    for (const format of [printable, reportedReason, formatYaml, formatJson, diffOf])
      expect(format(text)).toContain(text);
  });

  it.each([...'\u001b\u009b\u007f\r\u202e\u2067\u2028\u200b\u{e0041}'])(
    'cannot control the terminal, and keeps its meaning in YAML and JSON: %#',
    (character) => {
      const value = {
        [`a${character}`]: [`b${character}`, `${'line\n'.repeat(9)}${character}c\n`],
      };
      for (const format of [formatYaml, formatJson, diffOf])
        expect(format(value)).not.toMatch(new RegExp(`${character}|\ufffd`, 'u'));
      expect([parse(formatYaml(value)), JSON.parse(formatJson(value))]).toEqual([value, value]);
    },
  );

  it('keeps the columns of a table aligned', () => {
    const rows = ['a\u200cb', 'ab'].map((cell) => [cell, 'c']);
    expect(formatTable({ head: [], rows }, undefined)).toBe('a\u200cb   c\nab   c\n');
  });
});

describe('readable output', () => {
  it.each([
    [-5_000, '0s'],
    [119_000, '119s'],
    [120_000, '2m'],
    [312_000, '5m12s'],
    [3_600_000, '60m'],
    [11_400_000, '3h10m'],
    [86_400_000, '24h'],
    [200_000_000, '2d7h'],
    [864_000_000, '10d'],
  ])('an age of %d ms', (ms, text) => {
    expect(formatAge(ms)).toBe(text);
  });

  it.each([
    [0, '0m'],
    [250, '250m'],
    [1500, '1.5'],
    [4000, '4'],
    [24_400, '24'],
  ])('%d thousandths of a core', (milli, text) => {
    expect(readableCpu(milli)).toBe(text);
  });

  it.each([
    [512, '512B'],
    [64 * 2 ** 20, '64Mi'],
    [7.55 * 2 ** 30, '7.5Gi'],
    [1_000_000_000, '954Mi'],
  ])('%d bytes', (bytes, text) => {
    expect(readableBytes(bytes)).toBe(text);
  });

  it('aligns the values of fields', () => {
    expect(
      formatFields([
        ['A', 'x'],
        ['Long', 'y\nz'],
      ]),
    ).toBe('A:     x\nLong:  y\n       z\n');
  });
});
