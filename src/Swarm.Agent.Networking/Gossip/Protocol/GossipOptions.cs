// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>
/// Options for <see cref="GossipMachine"/>. The defaults are compatible with Docker Engine's fixed settings. The options are validated when
/// the state machine is created and must not change afterward.
/// </summary>
internal sealed class GossipOptions
{
    /// <summary>The UDP and TCP port that Docker Engine uses.</summary>
    public const int DefaultPort = 7946;

    /// <summary>
    /// This member's unique name, from 1 to 255 characters. Keep it across restarts so that peers retain the member's entries, but use a
    /// new one after leaving. Docker uses 12 random hex digits.
    /// </summary>
    public string Name { get; set; } = "";

    /// <summary>The UDP and TCP address advertised to peers. Required.</summary>
    public IPEndPoint Address { get; set; } = new(IPAddress.Any, DefaultPort);

    /// <summary>The interval between probes, which is also each probe's overall deadline.</summary>
    public TimeSpan ProbeInterval { get; } = TimeSpan.FromSeconds(1);

    /// <summary>How long to wait for a direct response before falling back to indirect and TCP probes.</summary>
    public TimeSpan ProbeTimeout { get; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The number of consecutive failed probes before a peer is suspected. Each probe is tried directly, over TCP and through up to three
    /// other members. Docker suspects a peer after one failure.
    /// </summary>
    public int MinFailedProbes { get; } = 3;

    /// <summary>The interval between gossip packets.</summary>
    public TimeSpan GossipInterval { get; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The average interval between full state syncs, which make up for lost messages.</summary>
    public TimeSpan SyncInterval { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The interval between join attempts while no peer is reachable. After that, attempts continue at ten times this interval while none
    /// of the entry points is a member.
    /// </summary>
    public TimeSpan JoinInterval { get; } = TimeSpan.FromSeconds(6);

    /// <summary>How long tombstones are kept, so that stale messages cannot resurrect deleted entries. Docker uses 30 minutes.</summary>
    public TimeSpan TombstoneRetention { get; } = TimeSpan.FromMinutes(30);

    /// <summary>How long departed or unresponsive members are remembered. Unresponsive members are still probed during this time.</summary>
    public TimeSpan LostMemberRetention { get; } = TimeSpan.FromHours(1);

    /// <summary>The maximum size of a packet in bytes, before encryption.</summary>
    public int MaxPacketBytes { get; } = 1400 - GossipCipher.Overhead - 1;

    /// <summary>The maximum decompressed size of a TCP message, in bytes. Larger messages are ignored.</summary>
    public int MaxStreamBytes { get; } = 40 * 1024 * 1024;

    /// <summary>The maximum number of members. Additional members are ignored.</summary>
    public int MaxMembers { get; } = 10_000;

    /// <summary>The maximum number of networks per member. Additional networks are ignored.</summary>
    public int MaxNetworks { get; } = 4096;

    /// <summary>The maximum number of entries per network. Additional entries are ignored.</summary>
    public int MaxEntries { get; } = 100_000;

    /// <summary>The maximum size of an entry's value, in bytes. Larger entries are ignored.</summary>
    public int MaxEntryBytes { get; } = 16 * 1024;

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is missing or out of range.</exception>
    public void Validate()
    {
        Require(Name.Length is > 0 and <= 255, nameof(Name), "must have 1 to 255 characters");
        Require(
            !Address.Address.Equals(IPAddress.Any) && !Address.Address.Equals(IPAddress.IPv6Any) && Address.Port > 0,
            nameof(Address),
            $"is {Address}, but must be a single address and port that other members can reach"
        );
    }

    private static void Require(bool holds, string name, string rule)
    {
        if (!holds)
        {
            throw new ArgumentException($"{nameof(GossipOptions)}.{name} {rule}.");
        }
    }
}
