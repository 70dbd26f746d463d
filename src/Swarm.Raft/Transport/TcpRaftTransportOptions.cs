// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Raft;

/// <summary>Options for a <see cref="TcpRaftTransport"/>.</summary>
public sealed record TcpRaftTransportOptions
{
    /// <summary>Gets the group name, 1 to 256 characters long. Connections from other groups are rejected.</summary>
    public required string Group { get; init; }

    /// <summary>Gets this member's nonzero id (<see cref="RaftOptions.Id"/>).</summary>
    public required ulong Id { get; init; }

    /// <summary>
    /// Gets the address and port to listen on, such as <c>10.0.0.1:7001</c>. <c>0.0.0.0:7001</c> listens on all interfaces and requires
    /// <see cref="Address"/>. For a host name, the transport waits in the background until the name resolves to a local IP address, listens
    /// on that address only, and checks for changes every 5 s. Null by default, which opens no port and suits a single-member group.
    /// </summary>
    public string? Listen { get; init; }

    /// <summary>
    /// Gets the address advertised to other members, such as <c>10.0.0.1:7001</c> or <c>host:7001</c>. If null (the default),
    /// <see cref="Listen"/> is used.
    /// </summary>
    public string? Address { get; init; }

    /// <summary>
    /// Gets this member's certificate, including its private key. If null (the default), TLS is disabled, and <see cref="Listen"/> must
    /// be a loopback address unless <see cref="AllowUnauthenticated"/> is set.
    /// </summary>
    public X509Certificate2? Certificate { get; init; }

    /// <summary>
    /// Gets the certificate of the CA that issued the member certificates. Required with <see cref="Certificate"/>. Anyone with a
    /// certificate from this CA can connect as any member, so use a dedicated CA for each group.
    /// </summary>
    public X509Certificate2? CaCertificate { get; init; }

    /// <summary>
    /// Gets whether this member may listen beyond loopback without a <see cref="Certificate"/>. Anyone who can connect can then read and
    /// modify the replicated state. The default is false.
    /// </summary>
    public bool AllowUnauthenticated { get; init; }

    /// <summary>
    /// Gets the maximum message size in bytes, from 2 MiB to 1 GiB. The default is 64 MiB. It must match on all members, and entries must
    /// be more than 1 KiB below it or they cannot be replicated. Memory is allocated only as data arrives.
    /// </summary>
    public int MaxMessageBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// Gets the timeout for connecting, sending a snapshot chunk, or having sent data acknowledged, after which the connection is closed.
    /// The range is 100 ms to 10 minutes. The default is 10 seconds.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets the handler for requests from other members, or null (the default) to reject them. Each connection calls it on a dedicated
    /// thread, so calls run in parallel and may block. Its token is canceled when this transport stops.
    /// </summary>
    public Func<ReadOnlyMemory<byte>, CancellationToken, Task<ReadOnlyMemory<byte>>>? OnRequest { get; init; }

    /// <summary>
    /// Gets an optional callback that receives a message for each problem, such as a rejected connection or a member that has been
    /// unreachable for <see cref="Timeout"/>. It may run on any thread and must return quickly.
    /// </summary>
    public Action<string>? OnProblem { get; init; }

    /// <summary>Gets the id of the history that the log belongs to, or 0 if the group has none.</summary>
    internal ulong History { get; init; }

    /// <summary>Gets the host name resolver for <see cref="Listen"/> and for blocking connections to peers.</summary>
    internal Func<string, IPAddress[]> Resolve { get; init; } = Dns.GetHostAddresses;

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Validate()
    {
        Check(Group?.Length is >= 1 and <= 256, nameof(Group), "must be 1 to 256 characters long");
        Check(Id != 0, nameof(Id), "must not be 0");
        CheckAddress(Listen, nameof(Listen));
        CheckAddress(Address, nameof(Address));
        Check(
            AdvertisedAddress is null
                || MemberAddress.Parse(AdvertisedAddress) is not IPEndPoint ip
                || !(ip.Address.Equals(IPAddress.Any) || ip.Address.Equals(IPAddress.IPv6Any)),
            nameof(Address),
            $"must be an address of this machine that other members can reach because {Listen} is a wildcard address"
        );
        Check(Certificate is null == CaCertificate is null, nameof(CaCertificate), "and Certificate must be set together");
        Check(Certificate is null || Certificate.HasPrivateKey, nameof(Certificate), "must include a private key");
        Check(
            Certificate is not null || AllowUnauthenticated || Listen is null || IsLoopback(Listen),
            nameof(Certificate),
            $"is required to listen on {Listen}, because anyone who can connect could read and modify the replicated state. Set it and "
                + $"{nameof(CaCertificate)}, use a loopback address, or set {nameof(AllowUnauthenticated)} if you trust the network"
        );
        Check(MaxMessageBytes is >= 2 * 1024 * 1024 and <= 1024 * 1024 * 1024, nameof(MaxMessageBytes), "must be between 2 MiB and 1 GiB");
        Check(
            Timeout >= TimeSpan.FromMilliseconds(100) && Timeout <= TimeSpan.FromMinutes(10),
            nameof(Timeout),
            "must be between 100 ms and 10 min"
        );
    }

    /// <summary>Gets the address advertised to other members, or null if this member does not listen.</summary>
    internal string? AdvertisedAddress => Address ?? Listen;

    // Any other name can resolve to a public address later.
    private static bool IsLoopback(string address) =>
        MemberAddress.Parse(address) switch
        {
            IPEndPoint ip => IPAddress.IsLoopback(ip.Address),
            DnsEndPoint name => name.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase),
            _ => false,
        };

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
