// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>
/// Holds a node's current credentials. Servers and clients read them for each new connection, so renewals take effect without a restart.
/// Thread-safe.
/// </summary>
/// <param name="initial">The initial credentials, or null if the node has none yet.</param>
public sealed class NodeCredentialsSource(NodeCredentials? initial = null)
{
    private volatile NodeCredentials? _current = initial;

    /// <summary>Occurs after the credentials are replaced, on the thread that called <see cref="Replace"/>.</summary>
    public event EventHandler? Replaced;

    /// <summary>Gets the current credentials, or null if the node has none yet.</summary>
    public NodeCredentials? Current => _current;

    /// <summary>Replaces the credentials.</summary>
    /// <param name="credentials">The new credentials.</param>
    public void Replace(NodeCredentials credentials)
    {
        ArgumentNullException.ThrowIfNull(credentials);
        _current = credentials;
        Replaced?.Invoke(this, EventArgs.Empty);
    }
}
