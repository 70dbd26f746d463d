// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;

namespace Swarm.Rpc;

/// <summary>Options for a listener on an <see cref="InMemoryNetwork"/>.</summary>
public sealed class InMemoryListenOptions
{
    /// <summary>
    /// Gets or sets whether the listener represents a control socket. Only clients on the same host can then connect, and they have the
    /// identity of the node itself. Default: false.
    /// </summary>
    public bool IsLocal { get; set; }

    /// <summary>
    /// Gets or sets a function that returns true for the id of a node that was removed from the cluster, or of a client that was revoked.
    /// Default: there is no such id.
    /// </summary>
    public Func<string, bool> IsBlacklisted { get; set; } = static _ => false;

    /// <summary>
    /// Gets or sets a function that returns true if a certificate is the last certificate of a node or client. Its arguments are the id in
    /// the certificate, and the certificate in PEM. The server accepts such a certificate, also if it belongs to a former root. If it has
    /// expired, the node can only renew it. The function can be called on any thread. Default: false for all certificates.
    /// </summary>
    public Func<string, ByteString, bool> IsLastCertificate { get; set; } = static (_, _) => false;

    /// <summary>
    /// Gets or sets a function that returns the role of a worker that calls a method for clients: <see cref="CallerRole.Client"/>,
    /// <see cref="CallerRole.ReadOnlyClient"/>, or <see cref="CallerRole.None"/> to reject the call. If the function throws a
    /// <c>SwarmException</c>, the worker receives this error. Default: None.
    /// </summary>
    public Func<CallerRole> WorkerClientRole { get; set; } = static () => CallerRole.None;

    /// <summary>
    /// Gets or sets a function that returns which callers may call a method. The default, <see cref="MethodRoles.Of"/>, supports only the
    /// methods of the Swarm API. To serve other methods, set your own function.
    /// </summary>
    public Func<string, AllowedCallers> Roles { get; set; } = MethodRoles.Of;
}
