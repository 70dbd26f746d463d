// SPDX-License-Identifier: Apache-2.0
import { h } from '../dom.js';
import { bytes, percent, processors } from '../format.js';
import { empty, panel } from './basics.js';

const minCpus = 0.05; // otherwise, an idle task would fill its chart
const width = 240;
const height = 44;

/** Shows CPU and memory usage for a node or service since the page was opened. `node` supplies the machine's capacity. */
export function usagePanel(cluster, id, node) {
  const history = cluster.usageHistoryOf(id);
  const now = history.at(-1);
  if (!now) return panel('CPU and memory', empty(cluster.hasUsage ? 'No current usage.' : 'No usage data yet.'));
  return panel('CPU and memory', h('div', { class: 'columns usage' },
    chart('CPU', history.map((use) => use.cpus), node?.cpus, processors, minCpus),
    chart('Memory', history.map((use) => use.memoryBytes), node?.memoryBytes, bytes)));
}

function chart(title, values, total, format, minTop = 1) {
  const value = values.at(-1);
  const top = total || Math.max(Math.max(...values) * 1.25, minTop);
  const step = width / Math.max(values.length - 1, 1);
  const points = values.map((v, i) => `${(i * step).toFixed(1)},${(height - Math.min(1, v / top) * (height - 3)).toFixed(1)}`);
  return h('figure', null,
    h('figcaption', null,
      h('span', { class: 'muted' }, title + ': '),
      h('strong', { class: 'number' }, format(value)),
      total ? h('span', { class: 'muted' }, ` of ${format(total)} (${percent(value / total)})`) : null),
    h('svg', { class: 'chart', viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
      h('polygon', { points: `0,${height} ${points.join(' ')} ${((values.length - 1) * step).toFixed(1)},${height}` }),
      h('polyline', { points: points.join(' ') })));
}
