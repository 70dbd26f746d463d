// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarmd.DockerApi;

/// <summary>The settings for the <c>docker</c> command.</summary>
/// <param name="Addresses">The unix sockets and IP addresses on which the server listens.</param>
/// <param name="IsIdle">True if the node belongs to no cluster until a user creates or joins one.</param>
internal sealed record DockerApiSettings(IReadOnlyList<EndPoint> Addresses, bool IsIdle)
{
    /// <summary>Gets the group that can connect to the unix sockets. Empty: only the owner.</summary>
    public string Group { get; init; } = "";

    /// <summary>Gets the certificates for IP addresses. Null: all clients can connect.</summary>
    public ApiCertificates? Certificates { get; init; }

    /// <summary>Gets the path of the first unix socket. Null if there is none.</summary>
    public string? Socket =>
        Addresses.OfType<UnixDomainSocketEndPoint>().FirstOrDefault() is { } socket ? Path.GetFullPath(socket.ToString()) : null;

    /// <summary>Gets the address of the node's Docker Engine. Null if there is none.</summary>
    public Uri? Engine { get; init; }
}
