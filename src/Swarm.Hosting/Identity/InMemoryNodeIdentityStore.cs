// SPDX-License-Identifier: Apache-2.0
using Swarm.Security;

namespace Swarm.Hosting;

/// <summary>
/// Stores the identity of a node in memory, for tests and simulations. To simulate a restart, use the same instance for the new node.
/// </summary>
internal sealed class InMemoryNodeIdentityStore : INodeIdentityStore
{
    private NodeCredentials? _credentials;
    private CertificateKeyPair? _root;
    private IReadOnlyList<string> _managers = [];
    private ClusterMarker? _marker;
    private NodeAddressOptions? _addresses;
    private int _port;

    public NodeCredentials? Load(JoinToken? expected) => _credentials;

    public void Save(NodeCredentials credentials) => _credentials = credentials;

    public CertificateKeyPair? LoadRoot() => _root;

    public void SaveRoot(CertificateKeyPair root) => _root = root;

    public void RemoveRootKey() => _root = null;

    public IReadOnlyList<string> LoadManagers() => _managers;

    public void SaveManagers(IReadOnlyList<string> addresses) => _managers = [.. addresses];

    public int LoadPort() => _port;

    public void SavePort(int port) => _port = port;

    public NodeAddressOptions? LoadAddresses() => _addresses;

    public void SaveAddresses(NodeAddressOptions? addresses) => _addresses = addresses;

    public ClusterMarker? LoadClusterMarker() => _marker;

    public void SaveClusterMarker(string clusterId) => _marker = new ClusterMarker(clusterId, "memory");

    public void Clear() => (_credentials, _root, _managers, _marker, _addresses, _port) = (null, null, [], null, null, 0);

    /// <summary>Creates a copy, like a backup of the state directory.</summary>
    public InMemoryNodeIdentityStore Copy() => (InMemoryNodeIdentityStore)MemberwiseClone();
}
