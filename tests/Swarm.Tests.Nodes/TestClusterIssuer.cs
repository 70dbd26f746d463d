// SPDX-License-Identifier: Apache-2.0
using Swarm.Testing;

namespace Swarm.Tests;

/// <summary>An assembly fixture that makes every <see cref="TestCluster"/> in a test project use <see cref="TestIssuer"/>.</summary>
public sealed class TestClusterIssuer
{
    public TestClusterIssuer() => TestCluster.Issuer = TestIssuer.Instance;
}
