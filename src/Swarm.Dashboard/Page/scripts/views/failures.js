// SPDX-License-Identifier: Apache-2.0
import { fromLeader } from '../details.js';
import { h } from '../dom.js';
import { nameOf } from '../model/jobs.js';
import { heading } from '../parts/basics.js';
import { causeTable, paged } from '../parts/jobs.js';

/** Renders failed and retrying jobs of one or all kinds, grouped by cause. */
export function failuresView(query) {
  const title = query.work ? `Failures in ${nameOf(query.work)}` : 'Failures';
  return {
    title,
    section: 'failures',
    content: [
      heading({ title, words: 'Jobs are grouped by error, ignoring values such as IDs and addresses. Each group shows its latest error.' }),
      h('div', { class: 'panel work' }, paged(fromLeader('causes', { work: query.work, page: query.page }), query,
        (rows) => causeTable(rows, { hasKind: true }))),
    ],
  };
}
