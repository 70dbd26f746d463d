// SPDX-License-Identifier: Apache-2.0
[assembly: Needs(TestMachine.Linux)]
