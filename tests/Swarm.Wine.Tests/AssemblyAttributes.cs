// SPDX-License-Identifier: Apache-2.0
[assembly: Level(TestLevel.Long)]
