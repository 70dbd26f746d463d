// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>Checks what the page says about its own commands.</summary>
[Level(TestLevel.Fast)]
public sealed class InstallPageTests
{
    [Fact]
    public void Blocks_NameTheirMachines() => Assert.Empty(InstallPage.BlocksWithoutMachines);
}
