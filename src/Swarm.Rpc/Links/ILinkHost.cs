// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Rpc.Internal;

/// <summary>
/// The server whose port a <see cref="LinkListener"/> shares. Links and HTTP/2 get the same checks from it. Its methods run on vital threads.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ILinkHost
{
    /// <summary>Gets the time in which a client must send its first bytes, and the timeout of its handshake.</summary>
    TimeSpan HandshakeTimeout { get; }

    /// <summary>Gets whether a node of the cluster has the address of a peer. This proves nothing, but strangers cannot crowd such a peer out.</summary>
    bool IsNodeAddress(EndPoint? peer);

    /// <summary>Counts a connection that has not proved its identity, until the result is disposed.</summary>
    /// <param name="peer">The other side.</param>
    /// <param name="close">Closes the connection if there are too many. Any thread can call it.</param>
    IDisposable EnterHandshake(EndPoint? peer, Action close);

    /// <summary>Takes a connection that does not request a link. Nothing was read from it.</summary>
    void AcceptHttp2(Socket socket);

    /// <summary>Creates the options for a handshake, which check the certificate of the client.</summary>
    SslServerAuthenticationOptions CreateTlsOptions();

    /// <summary>Reads the identity of a client after its handshake.</summary>
    PeerIdentity Identify(X509Certificate2? certificate, EndPoint? peer);

    /// <summary>Calls an action on any thread when a connection must accept no further calls, until the result is disposed.</summary>
    IDisposable WatchCertificate(PeerIdentity peer, Action close);
}
