// SPDX-License-Identifier: Apache-2.0

const steps = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
const sidewaysCost = 4;

/** Moves focus between an element's links with the arrow keys, based on screen position. */
export function handleArrowKeys(event) {
  const step = steps[event.key];
  if (!step || event.altKey || event.ctrlKey || event.metaKey || event.target.tagName !== 'A') return;
  const from = event.target.getBoundingClientRect();
  let best = null;
  let lowest = Infinity;
  for (const link of event.currentTarget.querySelectorAll('a')) {
    const at = link.getBoundingClientRect();
    const [x, y] = [at.left - from.left, at.top - from.top];
    const along = x * step[0] + y * step[1];
    const cost = along + sidewaysCost * Math.abs(x * step[1] + y * step[0]);
    if (along > 1 && cost < lowest) [best, lowest] = [link, cost];
  }

  if (best) {
    event.preventDefault();
    best.focus();
  }
}
