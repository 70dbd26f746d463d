// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Why a node refused a connection from a run or sandbox.</summary>
public enum RefusalReason
{
    /// <summary>The name, address or port is not on the list.</summary>
    NotAllowed = 0,

    /// <summary>The name is allowed, but resolves to a node or a private address that is not.</summary>
    PrivateAddress = 1,

    /// <summary>The TLS server name or the HTTP <c>Host</c> header did not match the destination.</summary>
    NameMismatch = 2,

    /// <summary>The request was malformed, or used an unsupported protocol.</summary>
    /// <remarks>This includes TRACE, and a request for an https URL without CONNECT, which BusyBox's wget sends.</remarks>
    InvalidRequest = 3,
}
