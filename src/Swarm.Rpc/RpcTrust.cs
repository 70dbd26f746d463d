// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>An immutable trust policy that specifies which servers a client accepts and which credentials it presents.</summary>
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
    /// Gets a policy that accepts any server and presents no certificate. Use it for control sockets, which are protected by file
    /// permissions, or to fetch a root certificate that you verify afterward.
    /// </summary>
    public static RpcTrust Unverified { get; } = new(null, null);

    /// <summary>Gets the node's credentials, or null if the caller is not a node or has no certificate.</summary>
    public NodeCredentialsSource? Credentials { get; }

    /// <summary>Gets the currently trusted root certificates, or null if any server is accepted.</summary>
    public ByteString? RootPem => FixedRootPem ?? Pending?.Pem ?? Current?.RootPem;

    /// <summary>Gets whether the server's certificate is validated.</summary>
    internal bool IsVerified => FixedRootPem is not null || Credentials is not null || _client is not null || Pending is not null;

    /// <summary>Gets the root that a joining node obtains after the handshake, or null for other policies.</summary>
    internal PendingRoot? Pending { get; private init; }

    /// <summary>Gets the credentials for new connections, or null if there is no certificate.</summary>
    internal IPeerCredentials? Current => _client ?? (IPeerCredentials?)Credentials?.Current;

    /// <summary>Gets "node" or "client", for use in error messages.</summary>
    internal string Side => _client is null ? "node" : "client";

    private ByteString? FixedRootPem { get; }

    /// <summary>
    /// Creates a policy for a joining node, which presents no certificate and accepts servers that chain to the given root.
    /// </summary>
    /// <param name="rootPem">The root certificate.</param>
    public static RpcTrust RootOnly(ByteString rootPem) => new(rootPem, null);

    /// <summary>Creates a policy for a joining node that has neither a certificate nor the root yet.</summary>
    internal static RpcTrust Deferred(PendingRoot root) => new(null, null) { Pending = root };

    /// <summary>Creates a mutual TLS policy for a client that is not a node.</summary>
    /// <param name="credentials">The client's certificate, private key and trusted root.</param>
    public static RpcTrust Client(ClientCredentials credentials)
    {
        ArgumentNullException.ThrowIfNull(credentials);
        return new RpcTrust(null, null, credentials);
    }

    /// <summary>Creates a mutual TLS policy for node-to-node calls. Each new connection uses the latest certificate and root.</summary>
    /// <param name="credentials">The source of the node's current credentials.</param>
    public static RpcTrust Mutual(NodeCredentialsSource credentials) => new(null, credentials);
}
