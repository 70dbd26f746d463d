// SPDX-License-Identifier: Apache-2.0
// The cluster map: a card per node and a square per task. Screen readers get per-node counts instead of the
// squares; the node pages list the tasks.

import { h } from '../dom.js';
import { bytes, byName, count, percent, processors, span } from '../format.js';
import { nodeState, taskState } from '../model/states.js';
import { go, to } from '../router.js';
import { handleArrowKeys } from './arrows.js';
import { badge, meter } from './basics.js';
import { hideTip, showTip } from './tip.js';

const maxLarge = 60;
const maxSmall = 300;
const fewNodes = 6;
const manyNodes = 24;
const kinds = ['good', 'busy', 'bad', 'idle'];

// A card is cached until its node, tasks or usage change.
const cards = new WeakMap();
const sheet = new CSSStyleSheet();
document.adoptedStyleSheets.push(sheet);
let highlighted = '';

/** Renders nodes in the given order, all with the same square style so their sizes are comparable. */
export function picture(cluster, nodes) {
  const most = Math.max(0, ...nodes.map((node) => cluster.tasksOn(node.id).length));
  const size = most <= maxLarge ? 'large' : most <= maxSmall ? 'dense' : 'shares';
  const waiting = cluster.tasksOn();
  return h('div', {
    class: `nodes ${size} ${nodes.length <= fewNodes ? 'few' : nodes.length > manyNodes ? 'many' : ''}`,
    onpointerover: (event) => point(cluster, event),
    onpointerleave: hideTip,
    onclick: (event) => open(event),
    onkeydown: handleArrowKeys,
  },
  waiting.length > 0 && h('section', { class: 'node waiting', key: 'waiting' },
    h('header', null, h('strong', null, 'Unassigned'), badge(String(waiting.length), 'busy')),
    squares(cluster, waiting, size)),
  nodes.map((node) => cardOf(cluster, node, size)));
}

/** Highlights one service's tasks and dims the rest. An empty ID clears the highlight. */
export function highlight(service) {
  if (highlighted === service) return;
  highlighted = service;
  const id = CSS.escape(service);
  sheet.replaceSync(id ? `.cell:not([data-service="${id}"]) { opacity: 0.14 } .node:not(:has([data-service="${id}"])) { opacity: 0.5 }` : '');
}

function cardOf(cluster, node, size) {
  const version = cluster.versionOf(node.id);
  const known = cards.get(node);
  if (known?.version === version && known.size === size) return known.card;
  const card = draw(cluster, node, size);
  cards.set(node, { version, size, card });
  return card;
}

function draw(cluster, node, size) {
  const tasks = cluster.tasksOn(node.id);
  const state = nodeState(node);
  const usage = cluster.usageOf(node.id);
  const use = usage && node.cpus > 0 && node.memoryBytes > 0
    ? { cpus: usage.cpus / node.cpus, memory: usage.memoryBytes / node.memoryBytes } : null;
  return h('section', { class: `node ${state.kind === 'bad' ? 'bad' : state.kind === 'idle' ? 'paused' : ''}`, key: node.id, 'data-node': node.id },
    h('header', null,
      h('a', { href: to('nodes', node.id), title: node.name },
        node.name,
        h('span', { class: 'hidden-text' }, describe(node, state, tasks, use))),
      node.isLeader ? badge('leader', 'accent') : node.role === 'manager' && badge('manager', 'accent'),
      state.kind !== 'good' && badge(state.text, state.kind)),
    use && h('div', { class: 'meters' },
      meter(use.cpus, `${processors(usage.cpus)} of ${processors(node.cpus)} CPUs in use`),
      meter(use.memory, `${bytes(usage.memoryBytes)} of ${bytes(node.memoryBytes)} memory in use`)),
    squares(cluster, tasks, size));
}

function describe(node, state, tasks, use) {
  const bad = tasks.filter((task) => taskState(task).kind === 'bad').length;
  return [
    '', node.isLeader ? 'leader' : node.role, state.text, count(tasks.length, 'task'), bad ? `${bad} with problems` : null,
    use && `CPU ${percent(use.cpus)}`, use && `memory ${percent(use.memory)}`,
  ].filter((text) => text !== null).join(', ');
}

function squares(cluster, tasks, size) {
  if (size === 'shares') return shares(tasks);
  const nameOf = (task) => cluster.services.get(task.service)?.name ?? '';
  const ordered = tasks.map((task) => [nameOf(task), task])
    .sort(([a, x], [b, y]) => byName(a, b) || x.slot - y.slot || (x.id < y.id ? -1 : 1));
  return h('div', { class: 'cells', 'aria-hidden': 'true' }, ordered.map(([, task]) => h('i', {
    key: task.id, class: `cell ${taskState(task).kind}`, 'data-task': task.id, 'data-service': task.service,
  })));
}

function shares(tasks) {
  const numbers = { good: 0, busy: 0, bad: 0, idle: 0 };
  for (const task of tasks) numbers[taskState(task).kind]++;
  return h('div', { class: 'shares', 'aria-hidden': 'true', title: count(tasks.length, 'task') },
    kinds.map((kind) => h('span', { class: kind, style: { '--part': `${numbers[kind] / Math.max(1, tasks.length) * 100}%` } })));
}

function point(cluster, event) {
  const task = cluster.tasks.get(event.target.dataset.task);
  if (!task || event.pointerType === 'touch') {
    hideTip();
    return;
  }

  const state = taskState(task).text + (task.since ? ` for ${span(Date.now() - new Date(task.since))}` : '');
  showTip(event.target, [`${cluster.nameOf(task)}: ${state}`, task.reason].filter(Boolean).join('. '));
}

// Squares are too small to tap, so on touch the whole card opens its node.
function open(event) {
  const task = event.pointerType === 'touch' ? null : event.target.dataset.task;
  const node = event.target.closest('[data-node]')?.dataset.node;
  if (event.target.closest('a')) return;
  hideTip();
  if (task) go('tasks', task);
  else if (node) go('nodes', node);
}
