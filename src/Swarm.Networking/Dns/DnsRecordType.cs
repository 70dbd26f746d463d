// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Net;

namespace Swarm.Networking.Internal;

/// <summary>The type of a DNS record. Other numbers of the IANA registry "DNS parameters" are also allowed.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum DnsRecordType : ushort
{
    /// <summary>No type. Records never have this value.</summary>
    None = 0,

    /// <summary>An IPv4 address.</summary>
    A = 1,

    /// <summary>A name server.</summary>
    NS = 2,

    /// <summary>An alias for another name (CNAME).</summary>
    Cname = 5,

    /// <summary>The name of an address, for reverse lookup (PTR).</summary>
    DomainPointer = 12,

    /// <summary>Text.</summary>
    Txt = 16,

    /// <summary>An IPv6 address.</summary>
    Aaaa = 28,

    /// <summary>Properties of the sender, such as its maximum UDP size (EDNS, RFC 6891).</summary>
    Opt = 41,

    /// <summary>Requests records of all types.</summary>
    Any = 255,
}
