// SPDX-License-Identifier: Apache-2.0
using System.Net;
using CsCheck;
using Swarm.Api;
using Swarm.ServiceDiscovery.Selection;
using Swarm.ServiceDiscovery.Tests.Support;
using Mode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.ServiceDiscovery.Tests.Selection;

/// <summary>Applies random histories.</summary>
public sealed class ClusterTablesPropertyTests
{
    private static readonly EndpointQuery[] Queries = [new("web-0"), new("web-1")];

    [Fact]
    public void Put_AnyHistory_ReportsEachChangeAndDependsOnlyOnTheObjects() =>
        Gen.Select(Gen.Int[0, 2], Gen.Int[0, 3], Gen.Int[0, 15])
            .Array[1, 40]
            .Seeded()
            .Sample(static steps =>
            {
                var tables = new ClusterTables(new HashSet<IPAddress>(), []);
                var objects = new SortedDictionary<string, IStoreObject>(StringComparer.Ordinal);
                string[] before = Results(tables);
                foreach ((int kind, int number, int variant) in steps)
                {
                    (IStoreObject o, bool isRemoved) = Create(kind, number, variant);
                    if (isRemoved)
                    {
                        tables.Remove(o);
                        objects.Remove(o.Id);
                    }
                    else
                    {
                        tables.Put(o);
                        objects[o.Id] = o;
                    }

                    string[] after = Results(tables);
                    TableChanges changes = tables.TakeChanges();
                    for (int i = 0; i < Queries.Length; i++)
                    {
                        Assert.True(
                            after[i] == before[i] || changes.IsAll || changes.Services.Contains($"s{i}"),
                            $"{before[i]} -> {after[i]}"
                        );
                    }

                    before = after;
                }

                var again = new ClusterTables(new HashSet<IPAddress>(), []);
                foreach (IStoreObject o in objects.Values.Reverse())
                {
                    again.Put(o);
                }

                Assert.Equal(before, Results(again));
            });

    private static string[] Results(ClusterTables tables) =>
        [.. Queries.Select(q => string.Join(' ', tables.Find(q, out _).Select(static e => $"{e.Id}={e.Host}:{e.Port}")))];

    private static (IStoreObject Object, bool IsRemoved) Create(int kind, int number, int variant)
    {
        bool isRemoved = variant % 8 == 7;
        switch (kind)
        {
            case 0:
                var state = variant % 4 == 1 ? NodeStatus.Types.State.Down : NodeStatus.Types.State.Ready;
                string address = $"192.0.2.{(variant % 2 * 100) + number}";
                return (Make.Node($"n{number}", address, state, hasOverlays: variant % 3 == 0), isRemoved);
            case 1:
                PortConfig[] ports = (variant % 4) switch
                {
                    0 => [],
                    1 => [Make.Port(80, 8080)],
                    2 => [Make.Port(80, 30000, Mode.Ingress)],
                    _ => [Make.Port(80, 0)],
                };
                return (Make.Service($"s{number % 2}", $"web-{number % 2}", ports), isRemoved);
            default:
                return (
                    Make.Task(
                        $"t{number}",
                        $"s{number % 2}",
                        $"n{variant % 3}",
                        variant % 5 == 4 ? TaskState.Starting : TaskState.Running,
                        variant % 4 == 3 ? TaskState.Shutdown : TaskState.Running,
                        variant % 2 == 0 ? [] : [Make.Port(80, 32768 + (uint)variant)]
                    ),
                    isRemoved
                );
        }
    }
}
