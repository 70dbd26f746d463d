// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;

// The test machines use Linux namespaces.
[assembly: SupportedOSPlatform("linux")]

[assembly: Level(TestLevel.Long)]
