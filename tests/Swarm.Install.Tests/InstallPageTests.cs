// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>Checks the install guide's annotations on its commands.</summary>
[Level(TestLevel.Fast)]
public sealed class InstallPageTests
{
    [Fact]
    public void Blocks_NameTheirMachines() => Assert.Empty(InstallPage.BlocksWithoutMachines);
}
