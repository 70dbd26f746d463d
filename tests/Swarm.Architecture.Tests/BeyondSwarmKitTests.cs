// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Architecture.Tests;

/// <summary>
/// Checks that every label and resource kind that SwarmKit lacks is documented in WIRE.md, or beside its feature.
/// </summary>
public sealed partial class BeyondSwarmKitTests
{
    private const string Page = "src/Swarm.Api/WIRE.md";

    [Fact]
    public void Page_ListsAllNames_AndNoOthers()
    {
        IEnumerable<string> readmes = RepositoryRoot.Files("src/Swarm.Manager", "*.md").Append(Path.Combine(RepositoryRoot.Path, Page));
        string page = string.Concat(readmes.Select(File.ReadAllText));
        HashSet<string> documented = [.. Documented().Matches(page).Select(static m => m.Groups[1].Value)];
        HashSet<string> used =
        [
            .. RepositoryRoot
                .Files("src", "*.cs")
                .SelectMany(static f => Constant().Matches(File.ReadAllText(f)))
                .Select(static m => m.Groups[1].Value),
        ];

        Assert.True(used.Count > 20, "the names were not found in the code");
        Assert.Empty(used.Except(documented).Order(StringComparer.Ordinal));
        Assert.Empty(documented.Except(used).Order(StringComparer.Ordinal));
    }

    // A name that ends with a dot is a prefix, which the README follows with an uppercase placeholder.
    [GeneratedRegex(@"(?:const string \w+ = |TypedLabel<\w+> \w+ = [\w.]+\(\s*)""(swarm\.ext\.v1\.[a-z.-]+)""")]
    private static partial Regex Constant();

    [GeneratedRegex(@"`(swarm\.ext\.v1\.[a-z.-]+)[A-Z=`]")]
    private static partial Regex Documented();
}
