// SPDX-License-Identifier: Apache-2.0
import { empty, heading } from '../parts/basics.js';

/** Renders the not-found page for an object. */
export const missing = (noun, path) => ({
  title: 'Not found',
  content: [heading({ path, title: `This ${noun} does not exist` }), empty(`It may have been removed.`)],
});
