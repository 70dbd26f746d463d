// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarmd.DockerApi;

/// <summary>Settings for serving the Docker Engine API.</summary>
/// <param name="Addresses">The Unix sockets and IP endpoints to listen on.</param>
/// <param name="IsIdle">True if the node belongs to no cluster until a user creates or joins one.</param>
internal sealed record DockerApiSettings(IReadOnlyList<EndPoint> Addresses, bool IsIdle)
{
    /// <summary>Gets the group allowed to connect to the Unix sockets. If empty, only the owner can connect.</summary>
    public string Group { get; init; } = "";

    /// <summary>Gets the certificates for TCP endpoints. If null, any client can connect.</summary>
    public ApiCertificates? Certificates { get; init; }

    /// <summary>Gets the path of the first Unix socket, or null if there is none.</summary>
    public string? Socket =>
        Addresses.OfType<UnixDomainSocketEndPoint>().FirstOrDefault() is { } socket ? Path.GetFullPath(socket.ToString()) : null;

    /// <summary>Gets the address of the node's Docker Engine, or null if there is none.</summary>
    public Uri? Engine { get; init; }
}
