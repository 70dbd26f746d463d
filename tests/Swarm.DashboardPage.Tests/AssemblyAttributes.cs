// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Xunit.Sdk;
using Xunit.v3;

[assembly: SupportedOSPlatform("linux")]

// A browser needs both CPUs, and draws only the visible page.
[assembly: Parallelization(Mode = ParallelMode.None)]

[assembly: Level(TestLevel.Long)]
[assembly: Needs(TestMachine.Browser)]
