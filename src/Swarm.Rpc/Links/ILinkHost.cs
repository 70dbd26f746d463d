// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Rpc.Internal;

/// <summary>
/// The server that shares its port with a <see cref="LinkListener"/> and applies the same checks to links as to HTTP/2. Its methods are
/// called on dedicated threads.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ILinkHost
{
    /// <summary>Gets the timeout that applies both to receiving a client's first bytes and to its handshake.</summary>
    TimeSpan HandshakeTimeout { get; }

    /// <inheritdoc cref="CallerRules.OnlyServerName"/>
    string? OnlyServerName => null;

    /// <summary>
    /// Gets the role of the cluster node that has a peer's address, or <see cref="CallerRole.None"/>. This is not authentication; it only
    /// keeps unknown peers from crowding out nodes, and workers from crowding out managers.
    /// </summary>
    CallerRole GetAddressRole(EndPoint? peer);

    /// <summary>Records that a connection was closed because no handshake slot became free in time.</summary>
    void OnOverloaded();

    /// <summary>Reports a peer that requested a link, which only nodes do, and then did not authenticate.</summary>
    void OnUntrustedNode(IPEndPoint peer);

    /// <summary>Counts an unauthenticated connection against the handshake quota until the result is disposed.</summary>
    /// <param name="peer">The remote endpoint.</param>
    /// <param name="close">Closes the connection if it is evicted. May be called on any thread.</param>
    IDisposable EnterHandshake(EndPoint? peer, Action close);

    /// <summary>Takes ownership of a connection that did not request a link. None of its data has been consumed.</summary>
    /// <param name="socket">The connection.</param>
    /// <param name="release">Must be called once, on any thread, when the server has capacity for another handshake.</param>
    void AcceptHttp2(Socket socket, Action release);

    /// <summary>Creates TLS handshake options that validate the client certificate.</summary>
    SslServerAuthenticationOptions CreateTlsOptions();

    /// <summary>Gets a client's identity after the handshake.</summary>
    PeerIdentity Identify(X509Certificate2? certificate, EndPoint? peer);

    /// <summary>
    /// Registers a callback, invoked on any thread, for when a connection must stop accepting calls. Dispose the result to unregister it.
    /// </summary>
    IDisposable WatchCertificate(PeerIdentity peer, Action close);
}
