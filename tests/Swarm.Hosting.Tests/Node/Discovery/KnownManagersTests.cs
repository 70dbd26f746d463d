// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Agent;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests;

/// <summary>Tests how a node finds the managers that it does not know yet.</summary>
public sealed class KnownManagersTests
{
    [Fact]
    public async Task Find_DiscoveryFailsAgainAndAgain_LogsEachProblemOnce()
    {
        using var log = new LogRecorder();
        using ILoggerFactory loggers = LoggerFactory.Create(b => b.AddProvider(log));
        var discovery = new UnreliableDiscovery();
        var context = new NodeContext(
            new SwarmNodeOptions(),
            new SwarmNodeDependencies
            {
                Ids = TestIds.Create(),
                Seed = TestIds.NextSeed(),
                Executors = [],
                Identity = new InMemoryNodeIdentityStore(),
                Tasks = new InMemoryTaskStateStore(),
                ManagerState = new ManagerStateDirectory("/state", new SimulatedDisk(1)),
                Discovery = discovery,
                Loggers = loggers,
            }
        );
        var managers = new KnownManagers(
            context,
            new ManagerAddress(() => context.Addresses, context.Dependencies.Transport, context.Dependencies.Identity)
        );

        foreach (string? problem in new[] { "timeout", "timeout", "closed", null, "closed" })
        {
            discovery.Problem = problem;
            Assert.Empty(await managers.FindAsync(isRequired: false, TestContext.Current.CancellationToken));
        }

        Assert.Equal(["timeout", "closed", "closed"], log.Lines.Select(static line => line.Split(": ")[^1]));
    }

    private sealed class UnreliableDiscovery : IManagerDiscovery
    {
        public string? Problem { get; set; }

        public ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default) =>
            Problem switch
            {
                null => new([]),
                var problem => throw new InvalidOperationException(problem),
            };
    }
}
