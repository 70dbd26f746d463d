// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Rpc;

/// <summary>
/// The root certificate of a node that joins. The node reads it over a connection to a server that it cannot verify yet. Then it verifies
/// this server, so that it can send its token over the same connection. Thread-safe.
/// </summary>
internal sealed class PendingRoot
{
    private readonly Lock _gate = new();
    private Func<ByteString, bool>? _verifyServer;
    private int _servers;
    private volatile ByteString? _pem;

    /// <summary>Gets the root. Null until <see cref="TryTrust"/> has succeeded.</summary>
    public ByteString? Pem => _pem;

    /// <summary>Accepts the server of a new connection for now.</summary>
    /// <param name="verifyServer">Checks the certificate of this server with a root.</param>
    /// <returns>False if the root is known. The caller must then verify the server now.</returns>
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

    /// <summary>Verifies the server of the open connection, and lets later connections use this root.</summary>
    /// <returns>False if the connection must not be used for secrets.</returns>
    public bool TryTrust(ByteString pem)
    {
        lock (_gate)
        {
            // With two connections, nobody knows which of them the next call uses.
            if (_pem is null && _servers == 1 && _verifyServer!(pem))
            {
                _pem = pem;
            }

            return _pem == pem;
        }
    }
}
