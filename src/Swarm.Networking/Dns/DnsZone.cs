// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;

namespace Swarm.Networking.Dns;

/// <summary>
/// The names that a task can resolve on its networks. Lookups use no sockets or clocks and do not allocate. This type is immutable and
/// thread-safe.
/// </summary>
public sealed class DnsZone
{
    /// <summary>The minimum size of the response buffer in bytes.</summary>
    internal const int MinResponseBytes = DnsMessage.MinUdpBytes;

    // Types 249 to 254 request zone transfers and similar operations (RFC 6895 §3.1), which are not supported.
    private const DnsRecordType FirstMetaType = (DnsRecordType)249;

    // The bytes after a question's labels: terminating zero (1), type (2) and class (2).
    private const int QuestionEnd = 5;
    private readonly DnsNetwork[] _networks;
    private readonly byte[] _domain;

    /// <summary>Creates a zone.</summary>
    /// <param name="networks">The task's networks. If a name exists on several, the first one wins.</param>
    /// <param name="domain">
    /// The cluster domain, such as <c>swarm.internal</c>, or an empty string for none. Every name also resolves under this domain. Queries
    /// for unknown names under it return NXDOMAIN and are not forwarded.
    /// </param>
    /// <exception cref="ArgumentException">The domain is not a valid DNS name.</exception>
    public DnsZone(IEnumerable<DnsNetwork> networks, string domain = "")
    {
        ArgumentNullException.ThrowIfNull(networks);
        ArgumentNullException.ThrowIfNull(domain);
        _networks = [.. networks];
        _domain = domain.Length > 0 ? DnsName.Encode(domain)[..^1] : [];
    }

    /// <summary>Gets an empty zone.</summary>
    public static DnsZone Empty { get; } = new([]);

    /// <summary>
    /// Gets how long clients may cache a response, and thus keep using a removed task's address, in seconds. Zero disables caching. The
    /// default is 5, half of a task's usual stop grace period.
    /// </summary>
    public uint TimeToLive { get; init; } = 5;

    /// <summary>
    /// Whether unknown names return NXDOMAIN instead of being forwarded, which prevents tasks from exfiltrating data over DNS.
    /// </summary>
    internal bool IsClosed { get; init; }

    /// <summary>Whether more names are about to arrive, in which case UDP queries for unknown names briefly wait for them.</summary>
    internal bool IsIncomplete { get; init; }

    internal IReadOnlyList<DnsNetwork> Networks => _networks;

    /// <summary>Writes the response to a query.</summary>
    /// <param name="query">The raw query, which may be malformed.</param>
    /// <param name="response">The response buffer, at least <see cref="MinResponseBytes"/> long.</param>
    /// <param name="isStream">
    /// Whether the query arrived over TCP, in which case the response may fill the buffer. A UDP response is capped at the client's limit
    /// and flagged if truncated.
    /// </param>
    /// <param name="rotation">Selects which of several addresses comes first. Use random numbers to spread the load.</param>
    /// <param name="length">The response length in bytes, or 0 if none was written.</param>
    /// <returns>Whether the query was answered, was ignored or should be forwarded.</returns>
    /// <exception cref="ArgumentException">The response buffer is too small.</exception>
    internal DnsResult WriteResponse(ReadOnlySpan<byte> query, Span<byte> response, bool isStream, ulong rotation, out int length)
    {
        length = 0;
        if (response.Length < MinResponseBytes)
        {
            throw new ArgumentException($"The response buffer is too small. It needs at least {MinResponseBytes} bytes.", nameof(response));
        }

        if (!DnsResponseWriter.TryCreate(query, response, isStream, out DnsResponseWriter responseWriter))
        {
            return DnsResult.Ignored;
        }

        DnsQuestion question = responseWriter.Query.Question;
        DnsResponseCode problem;
        if (responseWriter.ErrorCode != DnsResponseCode.NoError)
        {
            problem = responseWriter.ErrorCode;
        }
        else if (question.Type is (>= FirstMetaType and < DnsRecordType.Any) or DnsRecordType.Opt)
        {
            problem = DnsResponseCode.NotImplemented;
        }
        else if (question.Class is DnsQuestion.Internet or DnsQuestion.AnyClass)
        {
            problem = DnsResponseCode.NoError;
        }
        else
        {
            problem = DnsResponseCode.Refused;
        }

        if (problem != DnsResponseCode.NoError)
        {
            length = responseWriter.Write(problem);
        }
        else if (Find(question.Bytes[..^QuestionEnd], out bool isInDomain) is { } addresses)
        {
            length = responseWriter.Write(addresses, TimeToLive, rotation);
        }
        else if (isInDomain || IsClosed)
        {
            length = responseWriter.Write(DnsResponseCode.NxDomain, DnsFlags.Authoritative);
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

    // Strips the suffix, if present, from a wire-format name.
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
