// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Net;

namespace Swarm.Networking.Dns;

/// <summary>A DNS record type. Any other value from the IANA "DNS parameters" registry is also valid.</summary>
internal enum DnsRecordType : ushort
{
    /// <summary>No type. Records never have this value.</summary>
    None = 0,

    /// <summary>An IPv4 address.</summary>
    A = 1,

    /// <summary>A name server.</summary>
    NS = 2,

    /// <summary>An alias for another name (CNAME).</summary>
    Cname = 5,

    /// <summary>The domain name returned by a reverse lookup (PTR).</summary>
    DomainPointer = 12,

    /// <summary>Arbitrary text (TXT).</summary>
    Txt = 16,

    /// <summary>An IPv6 address.</summary>
    Aaaa = 28,

    /// <summary>The EDNS pseudo-record, which advertises sender capabilities such as the maximum UDP size (RFC 6891).</summary>
    Opt = 41,

    /// <summary>Requests records of all types.</summary>
    Any = 255,
}
