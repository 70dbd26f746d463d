// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Gossip;

/// <summary>
/// Options for <see cref="GossipMachine"/>. The defaults fit to Docker Engines, whose settings cannot be changed. They are validated when the
/// machine is created. Do not change them after that.
/// </summary>
public sealed class GossipOptions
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

    /// <summary>The time between two probes, and the duration of a probe. Must be greater than zero. Default: 1 s.</summary>
    public TimeSpan ProbeInterval { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The time after which other members and a TCP connection help with a probe. Must be greater than zero and shorter than
    /// <see cref="ProbeInterval"/>. Default: 500 ms.
    /// </summary>
    public TimeSpan ProbeTimeout { get; set; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The number of failed probes, one after the other, until this member suspects another member. Each of them failed directly, over TCP and
    /// through up to three other members. Docker Engines suspect after one. Minimum: 1. Default: 3.
    /// </summary>
    public int MinFailedProbes { get; set; } = 3;

    /// <summary>The time between two packets with news. Must be greater than zero. Default: 200 ms.</summary>
    public TimeSpan NewsInterval { get; set; } = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// The average time between two complete comparisons with another member, in which lost messages are found. Must be greater than zero.
    /// Default: 30 s.
    /// </summary>
    public TimeSpan SyncInterval { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The time between two attempts to join through the entry points: as long as no other member is known, and then ten times as long as none of
    /// the entry points is a member. Must be greater than zero. Default: 6 s.
    /// </summary>
    public TimeSpan JoinInterval { get; set; } = TimeSpan.FromSeconds(6);

    /// <summary>
    /// How long deleted entries are remembered, so that an old message cannot restore them. The others use 30 minutes. Must be greater than
    /// zero. Default: 30 minutes.
    /// </summary>
    public TimeSpan TombstoneTime { get; set; } = TimeSpan.FromMinutes(30);

    /// <summary>
    /// How long members that left or do not respond are remembered. This member tries to reach them again. Must be greater than zero. Default:
    /// 1 hour.
    /// </summary>
    public TimeSpan LostMemberTime { get; set; } = TimeSpan.FromHours(1);

    /// <summary>The maximum size of a packet in bytes, before encryption. Range: 512 to 60,000. Default: 1,370.</summary>
    public int MaxPacketBytes { get; set; } = 1400 - GossipCipher.Overhead - 1;

    /// <summary>
    /// The maximum size of a message over TCP in bytes, after it was decompressed. Larger messages are ignored. Minimum: 64 KiB. Default:
    /// 40 MiB.
    /// </summary>
    public int MaxStreamBytes { get; set; } = 40 * 1024 * 1024;

    /// <summary>The maximum number of members. More are ignored. Minimum: 2. Default: 10,000.</summary>
    public int MaxMembers { get; set; } = 10_000;

    /// <summary>The maximum number of networks of one member. More are ignored. Minimum: 1. Default: 4,096.</summary>
    public int MaxNetworks { get; set; } = 4096;

    /// <summary>The maximum number of entries in one network. More are ignored. Minimum: 1. Default: 100,000.</summary>
    public int MaxEntries { get; set; } = 100_000;

    /// <summary>The maximum size of the value of an entry in bytes. Larger entries are ignored. Minimum: 256. Default: 16 KiB.</summary>
    public int MaxEntryBytes { get; set; } = 16 * 1024;

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is missing or out of range. The message names the option.</exception>
    public void Validate()
    {
        Require(Name.Length is > 0 and <= 255, nameof(Name), "must have 1 to 255 characters");
        Require(
            !Address.Address.Equals(IPAddress.Any) && !Address.Address.Equals(IPAddress.IPv6Any) && Address.Port > 0,
            nameof(Address),
            $"is {Address}, but must be one address with a port that other members reach");
        Require(ProbeTimeout > TimeSpan.Zero && ProbeTimeout < ProbeInterval, nameof(ProbeTimeout), "must be shorter than ProbeInterval");
        Require(MinFailedProbes >= 1, nameof(MinFailedProbes), "must be at least 1");
        Require(NewsInterval > TimeSpan.Zero, nameof(NewsInterval), "must be greater than zero");
        Require(SyncInterval > TimeSpan.Zero, nameof(SyncInterval), "must be greater than zero");
        Require(JoinInterval > TimeSpan.Zero, nameof(JoinInterval), "must be greater than zero");
        Require(TombstoneTime > TimeSpan.Zero, nameof(TombstoneTime), "must be greater than zero");
        Require(LostMemberTime > TimeSpan.Zero, nameof(LostMemberTime), "must be greater than zero");
        Require(MaxPacketBytes is >= 512 and <= 60_000, nameof(MaxPacketBytes), "must be from 512 to 60,000");
        Require(MaxStreamBytes >= 64 * 1024, nameof(MaxStreamBytes), "must be at least 64 KiB");
        Require(MaxMembers >= 2, nameof(MaxMembers), "must be at least 2");
        Require(MaxNetworks >= 1, nameof(MaxNetworks), "must be at least 1");
        Require(MaxEntries >= 1, nameof(MaxEntries), "must be at least 1");
        Require(MaxEntryBytes >= 256, nameof(MaxEntryBytes), "must be at least 256");
    }

    private static void Require(bool holds, string name, string rule)
    {
        if (!holds)
        {
            throw new ArgumentException($"{nameof(GossipOptions)}.{name} {rule}.");
        }
    }
}
