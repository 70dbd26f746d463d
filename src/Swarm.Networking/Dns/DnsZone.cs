// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Networking.Internal;

namespace Swarm.Networking.Dns;

/// <summary>
/// All names that a task can resolve: the names in its networks. Writes responses without sockets, clocks or allocations. Immutable and
/// thread-safe.
/// </summary>
public sealed class DnsZone
{
    /// <summary>The minimum size of the response buffer in bytes.</summary>
    internal const int MinResponseBytes = DnsMessage.MinUdpBytes;

    // The types from 249 to 254 request a complete zone or similar operations (RFC 6895 §3.1). They are not supported.
    private const DnsRecordType FirstMeta = (DnsRecordType)249;

    // After its labels, a question contains a zero (1 byte), the type (2 bytes) and the class (2 bytes).
    private const int QuestionEnd = 5;
    private readonly DnsNetwork[] _networks;
    private readonly byte[] _domain;

    /// <summary>Creates a zone.</summary>
    /// <param name="networks">The networks of a task. If several networks contain a name, the first of them is used.</param>
    /// <param name="domain">
    /// A domain for this cluster, for example <c>swarm.internal</c>. "" for none. All names can also be found in this domain. If a name in
    /// this domain is unknown, it does not exist, and the query is not forwarded.
    /// </param>
    /// <exception cref="ArgumentException">The domain is not a valid DNS name.</exception>
    public DnsZone(IEnumerable<DnsNetwork> networks, string domain = "")
    {
        ArgumentNullException.ThrowIfNull(networks);
        ArgumentNullException.ThrowIfNull(domain);
        _networks = [.. networks];
        _domain = domain.Length > 0 ? DnsName.Encode(domain)[..^1] : [];
    }

    /// <summary>A zone without names.</summary>
    public static DnsZone Empty { get; } = new([]);

    /// <summary>
    /// The time in seconds that clients can cache a response. Default: 5. 0 disables caching. A client can use the address of a removed
    /// task for this time. 5 s is half of the time that a stopping task usually has to finish its work.
    /// </summary>
    public uint TimeToLive { get; init; } = 5;

    /// <summary>Whether unknown names are reported as nonexistent. Forwarding them would let a task send data to the outside.</summary>
    internal bool IsClosed { get; init; }

    /// <summary>Writes the response to a query.</summary>
    /// <param name="query">The message with the query. It can contain any bytes.</param>
    /// <param name="response">The buffer for the response, at least <see cref="MinResponseBytes"/>.</param>
    /// <param name="isStream">
    /// Whether the query came over TCP. If true, the response can fill the buffer. If false, the response is not longer than the client
    /// accepts. If it is incomplete, it is marked as truncated.
    /// </param>
    /// <param name="rotation">Selects which of several addresses comes first. Use random numbers to spread the load.</param>
    /// <param name="length">The length of the response in bytes. 0 if there is no response.</param>
    /// <returns>Whether a response was written, and if not, what to do.</returns>
    /// <exception cref="ArgumentException">The buffer for the response is too small.</exception>
    internal DnsResult WriteResponse(ReadOnlySpan<byte> query, Span<byte> response, bool isStream, ulong rotation, out int length)
    {
        length = 0;
        if (response.Length < MinResponseBytes)
        {
            throw new ArgumentException(
                $"The buffer for the response is too small. It needs at least {MinResponseBytes} bytes.",
                nameof(response)
            );
        }

        if (!DnsResponseWriter.TryCreate(query, response, isStream, out DnsResponseWriter responseWriter))
        {
            return DnsResult.Ignored;
        }

        DnsQuestion question = responseWriter.Query.Question;
        DnsResponseCode problem;
        if (responseWriter.ErrorCode != DnsResponseCode.None)
        {
            problem = responseWriter.ErrorCode;
        }
        else if (question.Type is (>= FirstMeta and < DnsRecordType.Any) or DnsRecordType.Opt)
        {
            problem = DnsResponseCode.NotImplemented;
        }
        else if (question.Class is DnsQuestion.Internet or DnsQuestion.AnyClass)
        {
            problem = DnsResponseCode.None;
        }
        else
        {
            problem = DnsResponseCode.Refused;
        }

        if (problem != DnsResponseCode.None)
        {
            length = responseWriter.Write(problem);
        }
        else if (Find(question.Bytes[..^QuestionEnd], out bool isInDomain) is { } addresses)
        {
            length = responseWriter.Write(addresses, TimeToLive, rotation);
        }
        else if (isInDomain || IsClosed)
        {
            length = responseWriter.Write(DnsResponseCode.NameError, DnsFlags.Authoritative);
        }

        return length > 0 ? DnsResult.Answered : DnsResult.NotInZone;
    }

    private DnsAddresses? Find(ReadOnlySpan<byte> name, out bool isInDomain)
    {
        isInDomain = _domain.Length > 0 && TryRemoveSuffix(name, _domain, out name);
        if (isInDomain && name.IsEmpty)
        {
            return DnsAddresses.None;
        }

        foreach (DnsNetwork network in _networks)
        {
            if (network.TryFind(name, out DnsAddresses? addresses))
            {
                return addresses;
            }
        }

        foreach (DnsNetwork network in _networks)
        {
            if (
                TryRemoveSuffix(name, network.Suffix, out ReadOnlySpan<byte> inside) && network.TryFind(inside, out DnsAddresses? addresses)
            )
            {
                return addresses;
            }
        }

        return null;
    }

    // Removes a suffix from an encoded name. If the name does not end with the suffix, the name stays unchanged.
    private static bool TryRemoveSuffix(ReadOnlySpan<byte> name, ReadOnlySpan<byte> suffix, out ReadOnlySpan<byte> rest)
    {
        int at = 0;
        while (name.Length - at > suffix.Length)
        {
            at += name[at] + 1;
        }

        bool ends = Ascii.EqualsIgnoreCase(name[at..], suffix);
        rest = ends ? name[..at] : name;
        return ends;
    }
}
