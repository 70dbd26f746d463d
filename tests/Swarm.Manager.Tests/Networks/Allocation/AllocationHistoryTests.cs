// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Manager.Tests.Orchestration.Allocation;

/// <summary>
/// After any sequence of changes, including leader changes, no address, port, range or VXLAN ID is leaked or has two owners.
/// </summary>
public sealed class AllocationHistoryTests
{
    // A /28 range has 13 assignable addresses.
    private const int Addresses = 13;

    [Fact]
    public async Task Allocator_AnyHistory_GivesEachNumberOnceAndLosesNone()
    {
        foreach (ulong seed in TestSeeds.Of(fast: 10, all: 60))
        {
            await using var world = new World();
            Play(world, seed, changesLeader: true);
        }
    }

    [Fact]
    public async Task Allocator_SmallTurnsAndEntries_DoesTheSame()
    {
        foreach (ulong seed in TestSeeds.Of(fast: 5, all: 20))
        {
            await using var world = new World(
                writer: new StoreWriterOptions
                {
                    MaxWritesPerController = 2,
                    MaxEntryBytes = 8192,
                    MaxEntriesInFlight = 2,
                    DetectMutation = true,
                    VerifyEntries = true,
                }
            )
            {
                ReportsPerCommand = 2, // Tasks embed their networks, and a command must fit in one entry.
            };
            Play(world, seed, changesLeader: true);
        }
    }

    [Fact]
    public async Task Allocator_LogThatLosesEntriesAndLeadership_DoesTheSame()
    {
        int lost = 0;
        foreach (ulong seed in TestSeeds.Of(fast: 8, all: 30))
        {
            await using var world = new World(faults: seed);
            Play(world, seed, changesLeader: false); // The faulty log causes the leader changes.
            lost += world.LeadershipLosses;
        }

        Assert.True(lost > (TestSeeds.IsQuickRun ? 7 : 30), $"leadership was lost only {lost} times");
    }

    private static void Play(World world, ulong seed, bool changesLeader)
    {
        var random = new SeededRandom(seed);
        world.AddNodes(3);
        world.CreateSmallNetwork("first", 28);
        for (int step = 0; step < 60; step++)
        {
            Step(world, random, step, changesLeader);
            AllocationRules.Check(world.View, $"seed {seed}, step {step}");
        }

        foreach (Node node in world.View.All<Node>())
        {
            world.BringBack(node.Id);
        }

        foreach (Service service in world.View.All<Service>())
        {
            RemoveService(world, service.Id);
        }

        world.Stops = static _ => true;
        world.Advance(150);
        AssertNothingIsLost(world, $"seed {seed}");
    }

    private static void Step(World world, SeededRandom random, int step, bool changesLeader)
    {
        string service = Pick(random, world.View.All<Service>().Select(static s => s.Id));
        string node = Pick(random, world.View.All<Node>().Select(static n => n.Id));
        string network = Pick(random, Overlays(world).Select(static n => n.Id));
        switch (random.Next(12))
        {
            case 0 when Overlays(world).Count() < 5:
                bool hasIPv6 = random.Next(3) == 0;
                world.CreateNetwork($"net{step}", s =>
                {
                    s.Ipv6Enabled = hasIPv6;
                    s.Ipam = Networks.Range("0.0.0.0/28");
                });
                break;
            case 1:
                world.Do(tx =>
                {
                    if (tx.Get<Network>(network) is not null && NetworkUsers.FindUser(tx, network) is null)
                    {
                        tx.Remove<Network>(network);
                    }
                });
                break;
            case 2 or 3 when world.View.Count<Service>() < 5:
                ServiceSpec spec =
                    random.Next(4) == 0 ? TestSpecs.Global($"s{step}") : TestSpecs.Replicated($"s{step}", (ulong)random.Next(8));
                Connect(spec, random, world);
                world.CreateService(spec);
                break;
            case 4 when service.Length > 0:
                ServiceSpec other = TestSpecs.Replicated("other", 1);
                Connect(other, random, world);
                world.UpdateService(service, s => s.WithTask(s.Task.WithNetworks(other.Task.Networks)).WithEndpoint(other.Endpoint));
                break;
            case 5 when service.Length > 0:
                RemoveService(world, service);
                break;
            case 6 when service.Length > 0 && world.Service(service).Spec.Replicated is not null:
                world.Scale(service, (ulong)random.Next(12));
                break;
            case 7:
                world.TakeDown(node);
                break;
            case 8 when world.View.Count<Node>() < 5:
                world.AddNode($"m{step}");
                break;
            case 8:
                world.RemoveNode(node);
                break;
            case 9:
                bool stops = random.Next(3) > 0;
                world.Stops = _ => stops;
                world.BringBack(node);
                break;
            case 10 when changesLeader:
                world.StartNewTerm();
                break;
            default:
                world.Advance(random.Next(12) * random.NextDouble());
                break;
        }
    }

    private static void Connect(ServiceSpec spec, SeededRandom random, World world)
    {
        spec.Join([.. Overlays(world).Select(static n => n.Id).Where(_ => random.Next(2) == 0)]);
        for (int i = random.Next(3); i > 0; i--)
        {
            uint published = random.Next(3) == 0 ? (uint)(30_000 + (2 * i) + random.Next(2)) : 0;
            spec.Publish((uint)(80 + i), published, (PublishMode)random.Next(2));
        }
    }

    private static void RemoveService(World world, string id) =>
        world.Do(tx =>
        {
            if (tx.Get<Service>(id) is not null)
            {
                tx.Remove<Service>(id);
            }
        });

    private static IEnumerable<Network> Overlays(World world) =>
        world.View.All<Network>().Where(static n => !n.IsNodeLocal() && !n.IsIngress());

    private static string Pick(SeededRandom random, IEnumerable<string> ids)
    {
        string[] all = [.. ids];
        return all.Length == 0 ? "" : all[random.Next(all.Length)];
    }

    // Allocates every address in each network.
    private static void AssertNothingIsLost(World world, string where)
    {
        int nodes = world.View.Count<Node>();
        foreach (Network network in Overlays(world).ToList())
        {
            Assert.All(NetworkUsage.Get(world.View, network.Id), u =>
                Assert.True(u.Used == 0, $"{where}: {u.Used} of {network.Id} have owners")
            );
            string id = world.CreateService(TestSpecs.Replicated("all-" + network.Id, Addresses, s => s.Join(network.Id)));
            world.Advance(20);

            int tasks = world.Running(id).Count;
            Assert.True(tasks == Addresses - 1 - nodes, $"{where}: {network.Id} has {tasks} tasks on {nodes} nodes");
            AllocationRules.Check(world.View, where);
            Assert.Equal(nodes, world.View.All<Node>().Count(n => n.AddressesIn(network.Id).Count > 0));
        }
    }
}
