// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>
/// Options for <see cref="GossipMachine"/>. The defaults fit to Docker Engines, whose settings cannot be changed. They are validated when the
/// machine is created. Do not change them after that.
/// </summary>
internal sealed class GossipOptions
{
    /// <summary>The port of Docker Engines, for UDP and TCP.</summary>
    public const int DefaultPort = 7946;

    /// <summary>
    /// The name of this member, which no other member has. Keep it over restarts: then the others keep the entries of this member. After the
    /// member has left, use a new name. Required. Up to 255 characters. Docker Engines use 12 random hexadecimal digits.
    /// </summary>
    public string Name { get; set; } = "";

    /// <summary>The address at which the others reach this member, for UDP and TCP. Required.</summary>
    public IPEndPoint Address { get; set; } = new(IPAddress.Any, DefaultPort);

    /// <summary>The time between two probes, and the duration of a probe.</summary>
    public TimeSpan ProbeInterval { get; } = TimeSpan.FromSeconds(1);

    /// <summary>The time after which other members and a TCP connection help with a probe.</summary>
    public TimeSpan ProbeTimeout { get; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The number of failed probes, one after the other, until this member suspects another member. Each of them failed directly, over TCP
    /// and through up to three other members. Docker Engines suspect after one.
    /// </summary>
    public int MinFailedProbes { get; } = 3;

    /// <summary>The time between two packets with news.</summary>
    public TimeSpan NewsInterval { get; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The average time between two complete comparisons with another member, in which lost messages are found.</summary>
    public TimeSpan SyncInterval { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The time between two attempts to join through the entry points: as long as no other member is known, and then ten times as long as
    /// none of the entry points is a member.
    /// </summary>
    public TimeSpan JoinInterval { get; } = TimeSpan.FromSeconds(6);

    /// <summary>How long deleted entries are remembered, so that an old message cannot restore them. The others use 30 minutes.</summary>
    public TimeSpan TombstoneTime { get; } = TimeSpan.FromMinutes(30);

    /// <summary>How long members that left or do not respond are remembered. This member tries to reach them again.</summary>
    public TimeSpan LostMemberTime { get; } = TimeSpan.FromHours(1);

    /// <summary>The maximum size of a packet in bytes, before encryption.</summary>
    public int MaxPacketBytes { get; } = 1400 - GossipCipher.Overhead - 1;

    /// <summary>The maximum size of a message over TCP in bytes, after it was decompressed. Larger messages are ignored.</summary>
    public int MaxStreamBytes { get; } = 40 * 1024 * 1024;

    /// <summary>The maximum number of members. More are ignored.</summary>
    public int MaxMembers { get; } = 10_000;

    /// <summary>The maximum number of networks of one member. More are ignored.</summary>
    public int MaxNetworks { get; } = 4096;

    /// <summary>The maximum number of entries in one network. More are ignored.</summary>
    public int MaxEntries { get; } = 100_000;

    /// <summary>The maximum size of the value of an entry in bytes. Larger entries are ignored.</summary>
    public int MaxEntryBytes { get; } = 16 * 1024;

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is missing or out of range. The message names the option.</exception>
    public void Validate()
    {
        Require(Name.Length is > 0 and <= 255, nameof(Name), "must have 1 to 255 characters");
        Require(
            !Address.Address.Equals(IPAddress.Any) && !Address.Address.Equals(IPAddress.IPv6Any) && Address.Port > 0,
            nameof(Address),
            $"is {Address}, but must be one address with a port that other members reach"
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
