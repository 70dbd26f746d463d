// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Rpc.Internal;

/// <summary>
/// The identity of a caller. If a manager forwarded the call, this is the identity of the original caller, not of the manager. Immutable.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ICallerIdentity
{
    /// <summary>Gets the role of the caller.</summary>
    CallerRole Role { get; }

    /// <summary>Gets the id of the node or of the client. Empty for a caller without a certificate.</summary>
    string NodeId { get; }

    /// <summary>Gets the id of the cluster. Empty for a caller without a certificate.</summary>
    string Organization { get; }

    /// <summary>
    /// Gets the address of the caller, IP:PORT. In memory, it is the name of a host. Empty if it is unknown or if the caller is local.
    /// </summary>
    string RemoteAddress { get; }

    /// <summary>
    /// Gets whether the call came over the control socket or from this process. The identity is then the identity of this node.
    /// </summary>
    bool IsLocal { get; }

    /// <summary>Gets the id of the manager that forwarded the call. Empty if the call was not forwarded.</summary>
    string ForwardedBy { get; }

    /// <summary>
    /// Gets the digest of the caller's certificate, from <see cref="PemCertificates.GetDigest"/>. Empty for a caller without a certificate,
    /// and if a manager of SwarmKit forwarded the call.
    /// </summary>
    string CertificateDigest { get; }
}
