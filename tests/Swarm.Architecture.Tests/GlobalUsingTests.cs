// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Architecture.Tests;

/// <summary>Checks that installing a package cannot make an application's own type names ambiguous.</summary>
public sealed class GlobalUsingTests
{
    [Fact]
    public void Packages_InjectNoGlobalUsings() =>
        Assert.Empty(
            from file in RepositoryRoot.Files("src", "*.targets").Concat(RepositoryRoot.Files("src", "*.props"))
            where File.ReadAllText(file).Contains("<Using ", StringComparison.Ordinal)
            select RepositoryRoot.Relative(file)
        );
}
