// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;

// The library that compiles the C# of documents also runs their commands, on Linux.
[assembly: SupportedOSPlatform("linux")]
[assembly: AssemblyFixture(typeof(TestClusterIssuer))]
