// SPDX-License-Identifier: Apache-2.0

/** Keeps the newest lines of many tasks, ordered by time. Lines arrive nearly in order, because each node sends its own. */
export class LogLines {
  #max;

  constructor(max) {
    this.#max = max;
  }

  /** The lines, oldest first. */
  lines = [];

  /**
   * Adds a line. Lines with equal timestamps keep their arrival order.
   * @returns {{next: object?, dropped: object?}} The line after the new one, and the oldest line if it was removed.
   */
  add(line) {
    const { lines } = this;
    // A line without a timestamp goes last.
    line.at = line.time ? Date.parse(line.time) : lines.at(-1)?.at ?? 0;
    let from = 0;
    let to = lines.length;
    if (to > 0 && lines[to - 1].at <= line.at) from = to;
    while (from < to) {
      const middle = (from + to) >> 1;
      if (lines[middle].at <= line.at) from = middle + 1;
      else to = middle;
    }

    const next = lines[from] ?? null;
    lines.splice(from, 0, line);
    return { next, dropped: lines.length > this.#max ? lines.shift() : null };
  }
}
