// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Raft;

/// <summary>Options for a <see cref="TcpRaftTransport"/>.</summary>
public sealed record TcpRaftTransportOptions
{
    /// <summary>Gets the name of the group: 1 to 256 characters. A member rejects connections from other groups.</summary>
    public required string Group { get; init; }

    /// <summary>Gets the id of this member (<see cref="RaftOptions.Id"/>); not 0.</summary>
    public required ulong Id { get; init; }

    /// <summary>
    /// Gets the address and port to listen on, such as <c>10.0.0.1:7001</c>. <c>0.0.0.0:7001</c> listens on all interfaces and requires
    /// <see cref="Address"/>. For a host name, the transport waits in the background until the name resolves to a local IP address, listens
    /// on that address only, and checks for changes every 5 s. Null by default, which opens no port and suits a single-member group.
    /// </summary>
    public string? Listen { get; init; }

    /// <summary>
    /// Gets the address that the other members use for this member, such as <c>10.0.0.1:7001</c> or <c>host:7001</c>. Null by default: the
    /// same as <see cref="Listen"/>.
    /// </summary>
    public string? Address { get; init; }

    /// <summary>
    /// Gets the certificate of this member, with its private key. Null by default: no TLS. Then everyone who can connect to
    /// <see cref="Listen"/> can read and change the replicated state.
    /// </summary>
    public X509Certificate2? Certificate { get; init; }

    /// <summary>
    /// Gets the certificate of the authority that issued the certificates of all members. Required with <see cref="Certificate"/>. Every
    /// program with a certificate of this authority can connect as any member. So use a separate authority for each group.
    /// </summary>
    public X509Certificate2? Authority { get; init; }

    /// <summary>
    /// Gets the maximum size of a message in bytes: 64 MiB by default, 2 MiB to 1 GiB. It must be the same on all members. An entry must be
    /// smaller than this value minus 1 KiB, otherwise the other members never receive it. Memory is allocated only for received data.
    /// </summary>
    public int MaxMessageBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// Gets the maximum time to open a connection, or to send one chunk of a snapshot: 10 s by default, 100 ms to 10 min. A connection is
    /// also closed if the other side does not confirm data within this time.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets the handler for requests from other members. Each connection calls it on a dedicated thread, so calls run in parallel and may
    /// block. Its token is canceled when this transport stops. Null by default: requests are rejected.
    /// </summary>
    public Func<ReadOnlyMemory<byte>, CancellationToken, Task<ReadOnlyMemory<byte>>>? OnRequest { get; init; }

    /// <summary>
    /// Gets the function that receives one line of text for each problem, for example a rejected connection. It runs on any thread and must
    /// return quickly. Null by default: problems are not reported.
    /// </summary>
    public Action<string>? OnProblem { get; init; }

    /// <summary>
    /// Gets the maximum time that a member needs to make a received snapshot durable, after its last chunk: 60 s by default.
    /// </summary>
    public TimeSpan SnapshotEndTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Gets the id of the history to which the log belongs; 0 if the group has none.</summary>
    internal ulong History { get; init; }

    /// <summary>Gets the resolver for the host name in <see cref="Listen"/>.</summary>
    internal Func<string, IPAddress[]> Resolve { get; init; } = Dns.GetHostAddresses;

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is not valid. The message contains its name.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Validate()
    {
        Check(Group is { Length: >= 1 and <= 256 }, nameof(Group), "must have 1 to 256 characters");
        Check(Id != 0, nameof(Id), "must not be 0");
        CheckAddress(Listen, nameof(Listen));
        CheckAddress(Address, nameof(Address));
        Check(
            AdvertisedAddress is null
                || MemberAddress.Parse(AdvertisedAddress) is not IPEndPoint { Address: var ip }
                || !(ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any)),
            nameof(Address),
            $"must be an address of this machine that other members can reach, because {Listen} means all addresses"
        );
        Check(Certificate is null == Authority is null, nameof(Authority), "and Certificate must both be set, or neither of them");
        Check(Certificate is null or { HasPrivateKey: true }, nameof(Certificate), "must contain its private key");
        Check(MaxMessageBytes is >= 2 * 1024 * 1024 and <= 1024 * 1024 * 1024, nameof(MaxMessageBytes), "must be from 2 MiB to 1 GiB");
        Check(
            Timeout >= TimeSpan.FromMilliseconds(100) && Timeout <= TimeSpan.FromMinutes(10),
            nameof(Timeout),
            "must be from 100 ms to 10 min"
        );
        Check(
            SnapshotEndTimeout > TimeSpan.Zero && SnapshotEndTimeout <= TimeSpan.FromDays(1),
            nameof(SnapshotEndTimeout),
            "must be from 0 to 1 day"
        );
    }

    /// <summary>Gets the address for the other members; null if this member does not listen.</summary>
    internal string? AdvertisedAddress => Address ?? Listen;

    private static void CheckAddress(string? address, string name)
    {
        try
        {
            _ = address is null ? null : MemberAddress.Parse(address);
        }
        catch (FormatException e)
        {
            throw new ArgumentException($"{nameof(TcpRaftTransportOptions)}.{name}: {e.Message}", e);
        }
    }

    private static void Check(bool fine, string name, string rule)
    {
        if (!fine)
        {
            throw new ArgumentException($"{nameof(TcpRaftTransportOptions)}.{name} {rule}.");
        }
    }
}
