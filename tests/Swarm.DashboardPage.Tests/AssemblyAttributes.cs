// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Xunit.Sdk;
using Xunit.v3;

[assembly: SupportedOSPlatform("linux")]

// A browser needs both CPUs, and only renders the visible tab.
[assembly: Parallelization(Mode = ParallelMode.None)]

[assembly: Level(TestLevel.Long)]
[assembly: Needs(TestMachine.Browser)]
