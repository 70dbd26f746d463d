// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;

// The library that compiles the documentation's C# examples also runs its shell commands, which requires Linux.
[assembly: SupportedOSPlatform("linux")]
[assembly: AssemblyFixture(typeof(TestClusterIssuer))]
