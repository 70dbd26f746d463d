// SPDX-License-Identifier: Apache-2.0
// Explains why tasks aren't running and how earlier tasks exited.

import { h } from '../dom.js';
import { count } from '../format.js';
import { groupByKey } from '../model/summary.js';
import { to } from '../router.js';
import { elapsedTime, names, when } from './basics.js';

const maxItems = 10;
const maxSlots = 20;

/** Explains one slot. */
export const explainSlot = (slot) => h('li', { key: slot.name },
  h('p', null, h('a', { href: to('tasks', slot.task) }, slot.name), ` ${slot.summary}`, slot.since && [' (', elapsedTime(slot.since), ')'], '.'),
  obstacles(slot.obstacles),
  attempts(slot.attempts),
  advice(slot.advice));

/** Explains several slots, grouping those waiting for the same reasons. */
export function explainSlots(slots) {
  const groups = groupByKey(slots, (slot) =>
    slot.condition === 'waiting' && slot.attempts.length === 0 && JSON.stringify([slot.summary, slot.obstacles, slot.advice]));
  return [
    groups.slice(0, maxSlots).map((group) => group.length === 1 ? explainSlot(group[0]) : explainSlotGroup(group)),
    groups.length > maxSlots && h('li', { class: 'muted', key: '' }, count(groups.slice(maxSlots).flat().length, 'other task')),
  ];
}

const explainSlotGroup = (slots) => h('li', { key: slots[0].name },
  h('p', null, names(slots, 'task', (slot) => to('tasks', slot.task)), `: each ${slots[0].summary}.`),
  obstacles(slots[0].obstacles),
  advice(slots[0].advice));

/** Shows why nodes cannot run a task, grouped by reason: in a large cluster, all nodes often share one. */
export const obstacles = (list) => limited(
  [...Map.groupBy(list, (obstacle) => obstacle.text)], 'reason',
  ([text, nodes]) => h('li', { key: text }, names(nodes, 'node', ({ node }) => to('nodes', node)), `: ${text}`));

/** Shows how earlier tasks exited. */
export const attempts = (list) => limited(list, 'earlier task', (attempt) => h('li', { key: attempt.task },
  attempt.name ? `${attempt.name} ` : 'Earlier: ', attempt.text, attempt.count > 1 && ` (${attempt.count} times)`, attempt.at && [', ', when(attempt.at)],
  '. ', h('a', { href: to('tasks', attempt.task, 'logs') }, 'Output')));

/** Shows what to do. */
export const advice = (text) => text && h('p', { class: 'advice' }, h('strong', null, 'What to do: '), withLogLinks(text), /[.!?]$/.test(text) ? '' : '.');

// The advice is shared with the CLI, so turn its logs command into a link.
const withLogLinks = (text) => text.split(/with "swarmctl task logs (\w+)"/)
  .map((part, i) => i % 2 === 0 ? part : ['in ', h('a', { href: to('tasks', part, 'logs') }, 'its logs')]);

function limited(list, noun, show) {
  if (list.length === 0) return null;
  return h('ul', null, list.slice(0, maxItems).map(show),
    list.length > maxItems && h('li', { class: 'muted' }, `${count(list.length - maxItems, 'other ' + noun)}`));
}
