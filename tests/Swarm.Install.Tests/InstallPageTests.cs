// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>Checks what the page says about its own commands.</summary>
[Level(TestLevel.Fast)]
public sealed class InstallPageTests
{
    [Fact]
    public void Blocks_NameTheirMachines() => Assert.Empty(InstallPage.BlocksWithoutMachines);

    [Theory]
    [InlineData("Debian package")]
    [InlineData("Container image")]
    [InlineData("Archive")]
    public void Table_ContainsTheNumberOfCommands(string heading)
    {
        string page = File.ReadAllText(Path.Combine(Tool.Root, "docs", "install.md"));
        string row = page.Split('\n').Single(l => l.StartsWith($"| [{heading}](", StringComparison.OrdinalIgnoreCase));

        Assert.Contains($"| {InstallPage.CountCommands(heading)} |", row, StringComparison.Ordinal);
    }
}
