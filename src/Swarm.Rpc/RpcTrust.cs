// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>Defines which servers a client trusts, and the credentials of the client. Immutable.</summary>
public sealed class RpcTrust
{
    private readonly ClientCredentials? _client;

    private RpcTrust(ByteString? rootPem, NodeCredentialsSource? credentials, ClientCredentials? client = null)
    {
        FixedRootPem = rootPem;
        Credentials = credentials;
        _client = client;
    }

    /// <summary>
    /// Gets a trust that accepts any server and sends no certificate. Use it for control sockets, which file permissions protect. Also use
    /// it to fetch a root certificate that you verify afterwards.
    /// </summary>
    public static RpcTrust Unverified { get; } = new(null, null);

    /// <summary>Gets the credentials of this node. Null if this side is not a node or has no certificate.</summary>
    public NodeCredentialsSource? Credentials { get; }

    /// <summary>Gets the root certificates that are trusted now. Null if any server is accepted.</summary>
    public ByteString? RootPem => FixedRootPem ?? Pending?.Pem ?? Current?.RootPem;

    /// <summary>Gets whether the server's certificate is validated.</summary>
    internal bool IsVerified => FixedRootPem is not null || Credentials is not null || _client is not null || Pending is not null;

    /// <summary>Gets the root that a joining node learns after its handshake. Null for all other kinds of trust.</summary>
    internal PendingRoot? Pending { get; private init; }

    /// <summary>Gets the credentials that new connections use now. Null if this side has no certificate.</summary>
    internal IPeerCredentials? Current => _client ?? (IPeerCredentials?)Credentials?.Current;

    /// <summary>Gets the term for this side in error messages.</summary>
    internal string Side => _client is null ? "node" : "client";

    private ByteString? FixedRootPem { get; }

    /// <summary>
    /// Creates a trust for a joining node. It accepts servers whose certificate belongs to a root, and it sends no certificate.
    /// </summary>
    /// <param name="rootPem">The root certificate.</param>
    public static RpcTrust RootOnly(ByteString rootPem) => new(rootPem, null);

    /// <summary>Creates a trust for a joining node that does not have the root yet. It sends no certificate.</summary>
    internal static RpcTrust Later(PendingRoot root) => new(null, null) { Pending = root };

    /// <summary>Creates a trust for a client, which is not a node. It uses mutual TLS.</summary>
    /// <param name="credentials">The certificate, the key and the root certificate of the client.</param>
    public static RpcTrust Client(ClientCredentials credentials)
    {
        ArgumentNullException.ThrowIfNull(credentials);
        return new RpcTrust(null, null, credentials);
    }

    /// <summary>
    /// Creates a trust for mutual TLS between nodes. Each new connection uses the newest certificate and the newest root.
    /// </summary>
    /// <param name="credentials">The source of the newest credentials.</param>
    public static RpcTrust Mutual(NodeCredentialsSource credentials) => new(null, credentials);
}
