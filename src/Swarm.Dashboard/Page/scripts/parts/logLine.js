// SPDX-License-Identifier: Apache-2.0
import { h } from '../dom.js';
import { split } from '../model/ansi.js';

const colors = new Map();

/** Shows a line's text. With a filter, match highlights replace the program's colors. */
export function lineText(line, words) {
  if (!words) return split(line.text).map(({ text, style }) => style ? h('span', { class: style }, text) : text);
  const parts = [];
  const lower = line.plain.toLowerCase();
  let last = 0;
  for (let at = lower.indexOf(words); at >= 0; at = lower.indexOf(words, last)) {
    parts.push(line.plain.slice(last, at), h('mark', null, line.plain.slice(at, at + words.length)));
    last = at + words.length;
  }
  parts.push(line.plain.slice(last));
  return parts;
}

/** Derives a stable color from a task's name. All colors have equal contrast against the background. */
export function sourceColor(name) {
  let style = colors.get(name);
  if (!style) {
    let hash = 0;
    for (const character of name) hash = (hash * 31 + character.codePointAt(0)) >>> 0;
    const hue = hash * 137.5 % 360;
    style = { '--source': `light-dark(oklch(0.46 0.11 ${hue}), oklch(0.8 0.1 ${hue}))` };
    colors.set(name, style);
  }
  return style;
}
