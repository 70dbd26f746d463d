// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Rpc;

/// <summary>
/// Defers server verification until a joining node has the root certificate. The node downloads the root over an unverified connection,
/// then verifies the server against it so that the join token can be sent on the same connection. Thread-safe.
/// </summary>
internal sealed class PendingRoot
{
    private readonly Lock _gate = new();
    private Func<ByteString, bool>? _verifyServer;
    private int _servers;
    private volatile ByteString? _pem;

    /// <summary>Gets the root certificate, or null until <see cref="TryTrust"/> succeeds.</summary>
    public ByteString? Pem => _pem;

    /// <summary>Provisionally accepts a new connection's server.</summary>
    /// <param name="verifyServer">Verifies the server's certificate against a given root.</param>
    /// <returns>False if the root is already known, in which case the caller must verify the server immediately.</returns>
    public bool TryPostpone(Func<ByteString, bool> verifyServer)
    {
        lock (_gate)
        {
            if (_pem is not null)
            {
                return false;
            }

            _verifyServer = verifyServer;
            _servers++;
            return true;
        }
    }

    /// <summary>Verifies the provisionally accepted server and trusts this root for later connections.</summary>
    /// <returns>False if the connection must not be used for secrets.</returns>
    public bool TryTrust(ByteString pem)
    {
        lock (_gate)
        {
            // With more than one unverified connection, we can't tell which the next call will use.
            if (_pem is null && _servers == 1 && _verifyServer!(pem))
            {
                _pem = pem;
            }

            return _pem == pem;
        }
    }
}
