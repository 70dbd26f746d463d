// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Api.Ext;
using Swarm.Networking.Overlays;
using static Swarm.Agent.Networking.Tests.Mapping.Cluster;
using TaskState = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Agent.Networking.Tests.Mapping;

/// <summary>
/// Uses random histories to test that only the final content matters, and that every intermediate desired state is valid.
/// </summary>
public sealed class ChangeOrderTests
{
    private const int Items = 12;

    private static readonly LocalTask[] Own =
    [
        .. Enumerable.Range(1, 3).Select(static i => LocalTask.Create(TaskObject(i, IngressNetwork(), BackNetwork()), $"test-task{i}")!),
    ];

    // A version of an item. 0 removes it. Different versions of tasks and services can claim the same addresses, names and ports.
    private static readonly Gen<(int Item, int Version)> Change = Gen.Select(Gen.Int[0, Items - 1], Gen.Int[0, 3]);

    [Fact]
    public void Changes_InAnyOrder_EndInTheSameDesiredState() =>
        Gen.Select(Change.Array[0, 40], Gen.Int[0, 1_000_000])
            .Seeded()
            .Sample(
                static (history, seed) =>
                {
                    // The last version of each item, sent at once.
                    (int Item, int Version)[] last = [.. history.GroupBy(static c => c.Item).Select(static g => g.Last())];
                    string expected = Apply([Message(1, last.Where(static c => c.Version > 0).Select(Create))]);

                    // All changes one by one, as they happened.
                    Assert.Equal(expected, Apply([Message(1), .. history.Select(static (c, i) => Message((ulong)i + 2, Create(c)))]));

                    // The last versions in a different order, on a second stream after the history.
                    var random = new Random(seed);
                    (int Item, int Version)[] shuffled = [.. last.Where(static c => c.Version > 0)];
                    random.Shuffle(shuffled);
                    NetworkChanges[] second = [.. shuffled.Select((c, i) => Message((ulong)i + 1, Create(c)))];
                    Array.ForEach(second, m => m.IsComplete = m.Number == (ulong)second.Length);
                    NetworkChanges[] first = [Message(1), .. history.Select(static (c, i) => Message((ulong)i + 2, Create(c)))];
                    Assert.Equal(expected, Apply(second.Length == 0 ? [.. first, Message(1)] : [.. first, .. second]));
                }
            );

    // Uses one object for the whole history, so the test also compares reused parts with new ones.
    private static string Apply(IEnumerable<NetworkChanges> messages)
    {
        var content = new NetworkContent();
        var desired = new DesiredNetworks();
        HostNetworks? state = null;
        foreach (NetworkChanges message in messages)
        {
            content.Update(message);
            state = desired.Create(content, Settings, Own, []);
            HostNetworksValidator.ThrowIfInvalid(state);
        }

        return DesiredText.Of(state!);
    }

    private static NetworkChange Create((int Item, int Version) change)
    {
        (int item, int version) = change;
        NetworkChange created = item switch
        {
            0 => BackNetwork(),
            1 => version == 3
                ? Network(Ingress, "back", 4097, "10.0.0.0/24", "10.0.0.201/24", static s => s.Ingress = true)
                : IngressNetwork(),
            2 or 3 or 4 => NodeItem(item - 1, version == 3 ? "192.168.60.2" : null),
            5 or 6 => WebService(s =>
            {
                s.Id = $"svc{item}";
                s.Name = version == 1 ? "web" : $"web{item}";
                s.VirtualAddresses[0].Addresses[0] = $"10.0.0.{(version == 2 ? 2 : item)}/24";
                s.VirtualAddresses[1].Addresses[0] = $"10.0.1.{(version == 3 ? 11 : item)}/24";
                s.Ports[0].Port.PublishedPort = version == 1 ? 30000u : 30000u + (uint)item;
            }),

            // Tasks 1 to 3 have namespaces on this node. In version 3, a task on another node has the same address.
            _ => Web(item - 6, version == 3 ? 2 : 1 + (item % 3), (TaskState)version, t =>
            {
                t.ServiceId = $"svc{5 + (item % 2)}";
                t.Hostname = version == 2 ? "web" : "";
            }),
        };
        created.IsRemoved = version == 0;
        return created;
    }
}
