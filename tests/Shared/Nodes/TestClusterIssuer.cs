// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;

namespace Swarm.Tests;

/// <summary>Lets each <see cref="Swarm.Testing.TestCluster"/> of a test project use <see cref="TestIssuer"/>.</summary>
internal static class TestClusterIssuer
{
    [ModuleInitializer]
    internal static void Use() => Swarm.Testing.TestCluster.Issuer = TestIssuer.Instance;
}
