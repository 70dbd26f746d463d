// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>A simple implementation of <see cref="ICallerIdentity"/>.</summary>
/// <param name="Role">The role.</param>
/// <param name="NodeId">The id of the node or of the client. Empty for a caller without a certificate.</param>
/// <param name="Organization">The id of the cluster. Empty for a caller without a certificate.</param>
/// <param name="RemoteAddress">The address of the caller. Empty if it is unknown or if the caller is local.</param>
/// <param name="IsLocal">True if the call came from this node.</param>
/// <param name="ForwardedBy">The id of the manager that forwarded the call. Empty if the call was not forwarded.</param>
internal sealed record CallerIdentity(
    CallerRole Role, string NodeId = "", string Organization = "", string RemoteAddress = "", bool IsLocal = false, string ForwardedBy = "")
    : ICallerIdentity
{
    public string CertificateDigest { get; init; } = "";

    /// <summary>Gets the identity of a caller without a certificate.</summary>
    public static CallerIdentity Anonymous { get; } = new(CallerRole.None);
}
