// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;
using Swarm.Agent.Networking;

namespace Swarm.Tests.Gossip;

/// <summary>A member in a <see cref="SimulatedGroup"/>.</summary>
internal sealed class SimulatedMember(int number)
{
    public int Number => number;

    public string Name { get; set; } = $"member{number:D2}";

    public IPEndPoint Address { get; set; } = new(new IPAddress([10, 0, 0, (byte)number]), GossipOptions.DefaultPort);

    /// <summary>The gossip state machine, or null while the member is down.</summary>
    public GossipMachine? Machine { get; set; }

    /// <summary>The member's networks, which are reapplied with its entries after a restart.</summary>
    public SortedSet<string> Networks { get; } = new(StringComparer.Ordinal);

    /// <summary>The values by network and key.</summary>
    public Dictionary<(string Network, string Key), string> Values { get; } = [];

    /// <summary>The member's entries. Keys include the member name to keep them unique.</summary>
    public IReadOnlyList<GossipEntry> Entries =>
        [.. Values.Select(v => new GossipEntry(v.Key.Network, "table", $"{Name}-{v.Key.Key}", Encoding.UTF8.GetBytes(v.Value)))];

    public DateTimeOffset? TimerAt { get; set; }

    public int Renamed { get; set; }

    public static string Describe(GossipEntry entry) => $"{entry.Key}={Encoding.UTF8.GetString(entry.Value.Span)}";

    public override string ToString() =>
        Machine is null
            ? $"{Name} off"
            : $"{Name} sees "
                + string.Join(' ', Machine.Members.Select(static m => m.Name + (m.IsReachable ? "" : "!") + (m.IsSuspected ? "?" : "")));
}
