// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;

// The tests find processes in /proc and stop them with signals.
[assembly: SupportedOSPlatform("linux")]

[assembly: Level(TestLevel.Long)]
