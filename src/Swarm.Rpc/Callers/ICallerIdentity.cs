// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Rpc.Internal;

/// <summary>
/// An immutable caller identity. For a forwarded call, it identifies the original caller rather than the forwarding manager.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ICallerIdentity
{
    /// <summary>Gets the role of the caller.</summary>
    CallerRole Role { get; }

    /// <summary>Gets the node or client ID, or an empty string for an anonymous caller.</summary>
    string NodeId { get; }

    /// <summary>Gets the cluster ID, or an empty string for an anonymous caller.</summary>
    string Organization { get; }

    /// <summary>
    /// Gets the caller's address as IP:PORT (a host name for in-memory calls), or an empty string if it is unknown or the caller is local.
    /// </summary>
    string RemoteAddress { get; }

    /// <summary>Gets whether the call came from the control socket or this process. Local callers act as this node.</summary>
    bool IsLocal { get; }

    /// <summary>Gets the forwarding manager's ID, or an empty string if the call was not forwarded.</summary>
    string ForwardedBy { get; }

    /// <summary>
    /// Gets the caller's certificate digest (see <see cref="PemCertificates.GetDigest"/>), or an empty string if the caller is anonymous or
    /// a SwarmKit manager forwarded the call.
    /// </summary>
    string CertificateDigest { get; }
}
