// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.Client;
using Swarm.Hosting;
using Swarm.Raft.Hosting;
using Swarm.Runtime;

namespace Swarm.Architecture.Tests;

/// <summary>Checks that an incomplete test double fails with a clear error instead of a <see cref="NullReferenceException"/>.</summary>
public sealed partial class TestDoubleTests
{
    [Fact]
    public void Constructors_SuppressNoNullWarnings() =>
        Assert.Empty(
            RepositoryRoot.Files("src", "*.cs").Where(f => Suppression().IsMatch(File.ReadAllText(f))).Select(RepositoryRoot.Relative)
        );

    [Fact]
    public async Task Member_IsNotOverridden_SaysWhatToDo()
    {
        NotSupportedException[] errors =
        [
            Assert.Throws<NotSupportedException>(() => Create<SwarmNode>().NodeId),
            Assert.Throws<NotSupportedException>(() => Create<RaftGroup>().Members),
            Assert.Throws<NotSupportedException>(() => Create<Sandbox>().Files),
            Assert.Throws<NotSupportedException>(() => Create<InProcessTaskContext>().WriteLine("hello")),
            await Assert.ThrowsAsync<NotSupportedException>(() => Create<TaskExec>().CloseInputAsync()),
            await Assert.ThrowsAsync<NotSupportedException>(() => Create<SwarmClient>().Nodes.ListAsync()),
            await Assert.ThrowsAsync<NotSupportedException>(() => Create<ServiceOperations>().ListAsync()),
        ];

        Assert.All(errors, static error => Assert.Contains("Override every member", error.Message, StringComparison.Ordinal));
    }

    private static T Create<T>() => (T)Activator.CreateInstance(typeof(T), nonPublic: true)!;

    [GeneratedRegex(@"CS8618|CS9264|: (this|base)\([^{;]*\b(null|default)!")]
    private static partial Regex Suppression();
}
