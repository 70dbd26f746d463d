// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.Runtime.Docker.Containers;

namespace Swarm.Runtime.Docker.Tests;

/// <summary>Checks that the executor READMEs list the actual versions and options.</summary>
public sealed partial class ExecutorsDocumentTests
{
    [Fact]
    public void Versions_AreThoseThatAreChecked() =>
        Assert.Equal(
            VersionGates.All.Select(g => $"{g.Name} {g.Since}"),
            VersionRow().Matches(ReadmeOf(typeof(DockerExecutor))).Select(m => $"{m.Groups["what"].Value} {m.Groups["version"].Value}")
        );

    [Theory]
    [InlineData(typeof(DockerExecutorOptions))]
    [InlineData(typeof(InProcessExecutorOptions))]
    public void Options_AreAllThere(Type options) =>
        Assert.All(
            options.GetProperties().Where(static p => !p.IsDefined(typeof(System.ComponentModel.EditorBrowsableAttribute), inherit: false)),
            p => Assert.Contains($"`{p.Name}`", ReadmeOf(options), StringComparison.Ordinal)
        );

    private static string ReadmeOf(Type type) =>
        File.ReadAllText(Path.Combine(TestMachine.Repository, "src", type.Assembly.GetName().Name!, "README.md"));

    [GeneratedRegex(@"^\| (?<what>[^|]+) \| (?<version>1\.\d+) \|$", RegexOptions.Multiline)]
    private static partial Regex VersionRow();
}
