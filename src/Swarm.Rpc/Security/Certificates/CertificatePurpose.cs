// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Security;

/// <summary>Specifies which side of a connection uses a certificate.</summary>
public enum CertificatePurpose
{
    /// <summary>The server.</summary>
    Server,

    /// <summary>The client.</summary>
    Client,
}
