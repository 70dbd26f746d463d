// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Dns;

/// <summary>A DNS response code (RCODE in RFC 1035 §4.1.1, extended by RFC 6891 §6.1.3).</summary>
internal enum DnsResponseCode : ushort
{
    /// <summary>No error. An empty response means that the name exists but has no records of the requested type.</summary>
    None = 0,

    /// <summary>The query is malformed (FORMERR).</summary>
    FormatError = 1,

    /// <summary>The server could not process the query (SERVFAIL).</summary>
    ServerFailure = 2,

    /// <summary>The name does not exist (NXDOMAIN).</summary>
    NameError = 3,

    /// <summary>The server does not support this type of query (NOTIMP).</summary>
    NotImplemented = 4,

    /// <summary>The server refused the query (REFUSED).</summary>
    Refused = 5,

    /// <summary>The server does not support this version of EDNS (BADVERS).</summary>
    BadVersion = 16,
}
