// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Security;

/// <summary>The result of a certificate validation.</summary>
/// <param name="Problem">The reason why the certificate is not trusted. Null if it is trusted.</param>
public readonly record struct CertificatePathResult(string? Problem)
{
    /// <summary>Gets whether the certificate is valid and was issued by a trusted root.</summary>
    public bool IsValid => Problem is null;
}
