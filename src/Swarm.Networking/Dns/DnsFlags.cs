// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;

namespace Swarm.Networking.Dns;

/// <summary>The flags in the header of a DNS message (RFC 1035 §4.1.1, RFC 4035 §3).</summary>
[Flags]
internal enum DnsFlags : ushort
{
    /// <summary>No flags: a query that does not request recursion.</summary>
    None = 0,

    /// <summary>The client asks the server to skip DNSSEC validation (CD).</summary>
    CheckingDisabled = 0x0010,

    /// <summary>The sender has validated the DNSSEC signatures (AD).</summary>
    AuthenticData = 0x0020,

    /// <summary>The server supports recursive queries (RA).</summary>
    RecursionAvailable = 0x0080,

    /// <summary>The client requests recursive resolution (RD).</summary>
    RecursionDesired = 0x0100,

    /// <summary>The response was truncated, and the query should be retried over TCP (TC).</summary>
    Truncated = 0x0200,

    /// <summary>The server is authoritative for the name (AA).</summary>
    Authoritative = 0x0400,

    /// <summary>The message is a response, not a query (QR).</summary>
    Response = 0x8000,
}
