// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Packages.Tests;

/// <summary>
/// Pastes the commands in docs/tutorials/dotnet.md into one shell. It gets its own network namespace because the tutorial uses fixed ports.
/// </summary>
[Collection(PackedPackages.Name)]
[Needs(TestMachine.Root, "curl", "ip")]
public sealed partial class DotnetTutorialTests(PackedPackages packages)
{
    [Fact]
    public async Task Commands_InOrder_LoseNoJobAndNoTenant()
    {
        string page = await File.ReadAllTextAsync(
            Path.Combine(Tool.Root, "docs", "tutorials", "dotnet.md"),
            TestContext.Current.CancellationToken
        );
        string script = string.Concat(Block().Matches(page).Select(ToCommands))
            .Replace("$PWD/artifacts/package", packages.Packages, StringComparison.Ordinal)
            .Replace("~/Shop", Path.Combine(packages.Home, "Shop"), StringComparison.Ordinal)
            .Replace(" --prerelease", $" --version {PackedPackages.Version}", StringComparison.Ordinal);

        // All processes exit with the shell.
        ToolResult result = await packages.RunAsync(
            "unshare --net --pid --fork --mount-proc bash -ec \"$0\"",
            "ip link set lo up\n" + script
        );

        Assert.Equal(6, result.Lines.Count(static line => line.EndsWith(" is stored", StringComparison.Ordinal)));
        Assert.Equal(7, result.Lines.Count(static line => line.EndsWith(" has sent the mail", StringComparison.Ordinal)));
        string[] owners = [.. result.Lines.Where(static line => line.Contains(" runs on ", StringComparison.Ordinal))];
        Assert.All(owners[^3..], static line => Assert.Matches("host-[23]$", line));
    }

    private static string ToCommands(Match block) =>
        block.Groups["file"].Success ? $"cat >{block.Groups["file"]} <<'FILE'\n{block.Groups["code"]}FILE\n" : block.Groups["code"].Value;

    [GeneratedRegex(@"(<!-- file: (?<file>\S+) -->\n```csharp|```sh)\n(?<code>[\s\S]*?)```")]
    private static partial Regex Block();
}
