// SPDX-License-Identifier: Apache-2.0
// Parses the ANSI escape sequences that color program output.

// Matches colors and styles (SGR), other terminal commands, window titles, and remaining control characters except tabs.
const sequence = /\x1b\[([\d;]*)m|\x1b\[[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)|\x1b[ -/]*[0-~]|[\x00-\x08\x0b-\x1f\x7f]/g;

/** Removes all escape sequences. */
export const plain = (text) => text.replace(sequence, '');

/**
 * Splits a line into runs of the same color.
 * @returns {{text: string, style: string}[]} `style` holds CSS class names: "bold", "dim", and "color-0" to "color-15".
 */
export function split(text) {
  const parts = [];
  let style = { bold: false, dim: false, color: -1 };
  let last = 0;
  const add = (end) => {
    if (end > last) parts.push({ text: text.slice(last, end), style: classesOf(style) });
  };
  for (const match of text.matchAll(sequence)) {
    add(match.index);
    last = match.index + match[0].length;
    if (match[1] !== undefined) style = apply(style, match[1].split(';').map(Number));
  }

  add(text.length);
  return parts;
}

function apply(style, codes) {
  const next = { ...style };
  for (let i = 0; i < codes.length; i++) {
    const code = codes[i];
    if (code === 0) Object.assign(next, { bold: false, dim: false, color: -1 });
    else if (code === 1) next.bold = true;
    else if (code === 2) next.dim = true;
    else if (code === 22) next.bold = next.dim = false;
    else if (code >= 30 && code <= 37) next.color = code - 30;
    else if (code >= 90 && code <= 97) next.color = code - 82;
    else if (code === 39) next.color = -1;
    else if (code === 38 || code === 48) {
      // 256-color palette or RGB. Only the first 16 colors have a class.
      const isPalette = codes[i + 1] === 5;
      if (code === 38) next.color = isPalette && codes[i + 2] < 16 ? codes[i + 2] : -1;
      i += isPalette ? 2 : 4;
    }
  }
  return next;
}

const classesOf = ({ bold, dim, color }) =>
  [bold && 'bold', dim && 'dim', color >= 0 && `color-${color}`].filter(Boolean).join(' ');
