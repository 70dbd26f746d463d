// SPDX-License-Identifier: Apache-2.0
using System.Net;
using CsCheck;
using Swarm.Networking.Ipvs;
using Swarm.Networking.State;

namespace Swarm.Networking.Tests.State;

/// <summary>A model of the kernel that stores entries. Like the real kernel, it rejects changes in the wrong order.</summary>
internal sealed class Model
{
    private static readonly IpvsServiceKey[] s_services = [IpvsServiceKey.ByMark(1), IpvsServiceKey.ByMark(2)];

    /// <summary>All possible entries, each with two different settings. Parents come first.</summary>
    private static readonly (KernelEntry One, KernelEntry Other)[] s_all =
    [
        .. ((string[])["br0", "p1"]).Select(static l => (Link(l, 1500), Link(l, 1450))),
        .. ((string[])["br0", "p1"]).SelectMany(static l => Enumerable.Range(1, 2).Select(a => (Address(l, a), Address(l, a)))),
        .. s_services.Select(static s => (Service(s, "rr"), Service(s, "wrr"))),
        .. s_services.SelectMany(static s => Enumerable.Range(1, 3).Select(d => (Destination(s, d, 1), Destination(s, d, 0)))),
    ];

    private readonly Dictionary<object, KernelEntry> _entries = [];

    /// <summary>Generates valid kernel states.</summary>
    public static readonly Gen<KernelEntry[]> States = Gen.Int[0, 2]
        .Array[s_all.Length]
        .Select(static ways =>
        {
            var state = new Dictionary<object, KernelEntry>();
            for (int i = 0; i < ways.Length; i++)
            {
                KernelEntry entry = ways[i] == 2 ? s_all[i].Other : s_all[i].One;
                if (ways[i] > 0 && (entry.Parent is not { } parent || state.ContainsKey(parent)))
                {
                    state.Add(entry.Key, entry);
                }
            }

            return state.Values.ToArray();
        });

    public IReadOnlyCollection<KernelEntry> Entries => _entries.Values;

    public KernelEntry? this[object key] => _entries.GetValueOrDefault(key);

    public void Put(IEnumerable<KernelEntry> entries)
    {
        foreach (KernelEntry entry in entries)
        {
            _entries[entry.Key] = entry;
        }
    }

    public void Apply(IEnumerable<KernelChange> changes)
    {
        foreach (KernelChange change in changes)
        {
            if (change.After is not { } after)
            {
                Assert.True(_entries.Remove(change.Before!.Key), $"{change}: the entry does not exist");
                foreach (KernelEntry child in _entries.Values.Where(e => change.Before.Key.Equals(e.Parent)).ToArray())
                {
                    _entries.Remove(child.Key);
                }
            }
            else
            {
                string problem = change.Before is null ? "already exists" : "does not exist";
                Assert.True(_entries.ContainsKey(after.Key) == (change.Before is not null), $"{change}: the entry {problem}");
                Assert.True(after.Parent is null || _entries.ContainsKey(after.Parent), $"{change}: the parent does not exist");
                _entries[after.Key] = after;
            }
        }
    }

    private static KernelEntry Link(string name, int mtu) => new LinkEntry(name, "veth", mtu, null, "");

    private static KernelEntry Address(string link, int number) => new AddressEntry(link, new IPAddress([10, 0, 0, (byte)number]), 24);

    private static KernelEntry Service(IpvsServiceKey key, string scheduler) =>
        new ServiceEntry(new IpvsService(key) { Scheduler = scheduler });

    private static KernelEntry Destination(IpvsServiceKey service, int number, int weight) =>
        new DestinationEntry(service, new IpvsDestination(new IPAddress([10, 0, 1, (byte)number]), 0) { Weight = weight });
}
