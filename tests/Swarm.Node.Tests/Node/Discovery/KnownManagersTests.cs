// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests how a node finds managers that it does not know yet.</summary>
public sealed class KnownManagersTests
{
    [Fact]
    public async Task Find_DiscoveryFailsAgainAndAgain_LogsEachProblemOnce()
    {
        using var log = new LogRecorder();
        using ILoggerFactory loggers = LoggerFactory.Create(b => b.AddProvider(log));
        var discovery = new UnreliableDiscovery();
        KnownManagers managers = Create(new SwarmNodeOptions(), discovery, loggers);

        foreach (string? problem in new[] { "timeout", "timeout", "closed", null, "closed" })
        {
            discovery.Problem = problem;
            Assert.Empty(await managers.FindAsync(isRequired: false, TestContext.Current.CancellationToken));
        }

        Assert.Equal(["timeout", "closed", "closed"], log.Lines.Select(static line => line.Split(": ")[^1]));
    }

    // During a rollout, all the managers that a new node has found may leave before its first session.
    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public void EphemeralNode_LosesOneManager_SearchesAtOnceOnlyBeforeItsFirstSession(bool hadSession, int searches)
    {
        var discovery = new UnreliableDiscovery();
        var options = new SwarmNodeOptions
        {
            Peers = ["shop"],
            Secret = PeersTests.Secret,
            Storage = { IsEphemeral = true },
        };
        KnownManagers managers = Create(options, discovery, NullLoggerFactory.Instance);
        managers.Set(["10.0.0.1:4242", "10.0.0.2:4242", "10.0.0.3:4242"]);
        if (hadSession)
        {
            managers.OnSessionOpened();
        }

        managers.OnSessionLost(TestContext.Current.CancellationToken);

        Assert.Equal(searches, discovery.Calls);
    }

    [Fact]
    public void Join_AManagerDoesNotRespond_SavesTheOthers_TheAcceptingOneFirst()
    {
        using var world = new NodeWorld();
        world.Run(async () =>
        {
            SwarmNode manager = await world.StartAsync(world.AddMachine("a"));
            SimulatedMachine machine = world.AddMachine("b");
            NodeContext worker = world.Node(machine).Context;
            var join = new JoinOptions { Token = JoinToken.Parse(NodeWorld.TokensOf(manager).Worker) };
            string[] managers = ["10.9.9.8:4242", world.Machines[0].Endpoint, "10.9.9.9:4242"];

            await worker.Mailbox.RunAsync(() => worker.JoinAsync(managers, join, TestContext.Current.CancellationToken));

            Assert.Equal(managers[1..], machine.Directory.Identity.LoadManagers());
        });
    }

    private static KnownManagers Create(SwarmNodeOptions options, IManagerDiscovery discovery, ILoggerFactory loggers)
    {
        var context = new NodeContext(
            options,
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
        return new KnownManagers(
            context,
            new ManagerAddress(() => context.Addresses, context.Dependencies.Transport, context.Dependencies.Identity)
        );
    }

    private sealed class UnreliableDiscovery : IManagerDiscovery
    {
        public string? Problem { get; set; }

        public int Calls { get; private set; }

        public ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default)
        {
            Calls++;
            return Problem is null ? new([]) : throw new InvalidOperationException(Problem);
        }
    }
}
