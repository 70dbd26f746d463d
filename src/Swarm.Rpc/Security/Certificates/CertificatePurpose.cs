// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Rpc.Internal;

/// <summary>Specifies which side of a connection uses a certificate.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum CertificatePurpose
{
    /// <summary>The certificate identifies a server.</summary>
    Server,

    /// <summary>The certificate identifies a caller.</summary>
    Client,
}
