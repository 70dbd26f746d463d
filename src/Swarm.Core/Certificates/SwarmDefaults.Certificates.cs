// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

// Node certificate lifetimes.
public static partial class SwarmDefaults
{
    /// <summary>The validity period of a node certificate.</summary>
    public static readonly TimeSpan NodeCertificateExpiry = TimeSpan.FromDays(90);

    /// <summary>The minimum validity period of a node certificate.</summary>
    public static readonly TimeSpan MinNodeCertificateExpiry = TimeSpan.FromHours(1);
}
