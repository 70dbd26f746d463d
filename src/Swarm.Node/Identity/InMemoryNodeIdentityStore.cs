// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.ComponentModel;
using Swarm.Rpc;

namespace Swarm.Hosting.Internal;

/// <summary>
/// Stores the identity of a node in memory, for tests and simulations. To simulate a restart, use the same instance for the new node.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InMemoryNodeIdentityStore : INodeIdentityStore
{
    private NodeCredentials? _credentials;
    private CertificateKeyPair? _root;
    private IReadOnlyList<string> _managers = [];

    private EffectiveAddresses? _addresses;
    private int _port;
    private ImmutableDictionary<string, string[]> _features = ImmutableDictionary<string, string[]>.Empty;

    /// <inheritdoc/>
    public NodeCredentials? Load(JoinToken? expected) => _credentials;

    /// <inheritdoc/>
    public void Save(NodeCredentials credentials) => _credentials = credentials;

    /// <inheritdoc/>
    public CertificateKeyPair? LoadRoot() => _root;

    /// <inheritdoc/>
    public void SaveRoot(CertificateKeyPair root) => _root = root;

    /// <inheritdoc/>
    public void RemoveRootKey() => _root = null;

    /// <inheritdoc/>
    public IReadOnlyList<string> LoadManagers() => _managers;

    /// <inheritdoc/>
    public void SaveManagers(IReadOnlyList<string> addresses) => _managers = [.. addresses];

    /// <inheritdoc/>
    public int LoadPort() => _port;

    /// <inheritdoc/>
    public void SavePort(int port) => _port = port;

    /// <inheritdoc/>
    public EffectiveAddresses? LoadAddresses() => _addresses;

    /// <inheritdoc/>
    public void SaveAddresses(EffectiveAddresses? addresses) => _addresses = addresses;

    /// <inheritdoc/>
    public IReadOnlyList<string> LoadFeatureState(string name) => _features.TryGetValue(name, out string[]? lines) ? lines : [];

    /// <inheritdoc/>
    public void SaveFeatureState(string name, IReadOnlyList<string> lines) => _features = _features.SetItem(name, [.. lines]);

    /// <inheritdoc/>
    public void Clear()
    {
        _credentials = null;
        _root = null;
        _managers = [];

        _addresses = null;
        _port = 0;
        _features = _features.Clear();
    }

    /// <summary>Creates a copy, like a backup of the state directory.</summary>
    internal InMemoryNodeIdentityStore Copy() => (InMemoryNodeIdentityStore)MemberwiseClone();
}
