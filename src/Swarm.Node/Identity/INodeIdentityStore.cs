// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Rpc;

namespace Swarm.Hosting.Internal;

/// <summary>Stores the identity of a node across restarts. All calls come from one mailbox.</summary>
/// <remarks>If a call fails while the node is running, the node logs the error, continues, and tries again if necessary.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeIdentityStore
{
    /// <summary>Loads the credentials.</summary>
    /// <param name="expected">A join token of the cluster to which the node must belong. Null accepts any cluster.</param>
    /// <returns>The credentials. Null if the node has none yet.</returns>
    /// <exception cref="Swarm.Core.SwarmException">
    /// The stored data are damaged, or they belong to another cluster than the token.
    /// </exception>
    NodeCredentials? Load(JoinToken? expected);

    /// <summary>Saves credentials atomically. They are on disk when the method returns.</summary>
    /// <param name="credentials">The new credentials.</param>
    void Save(NodeCredentials credentials);

    /// <summary>Loads the root certificate and its key. Only the node that created the cluster has them.</summary>
    /// <returns>The root certificate and its key. Null on other nodes.</returns>
    CertificateKeyPair? LoadRoot();

    /// <summary>Saves the root certificate and its key of a cluster that this node creates.</summary>
    /// <param name="root">The root certificate and its key.</param>
    void SaveRoot(CertificateKeyPair root);

    /// <summary>Deletes the root key, because the node is no longer a manager.</summary>
    void RemoveRootKey() { }

    /// <summary>
    /// Gets or sets the protector that encrypts private keys while the manager is locked. Set it before you load anything. Null: the keys
    /// are not encrypted.
    /// </summary>
    IKeyProtector? Protector
    {
        get => null;
        set { }
    }

    /// <summary>Writes the private keys again in the form that <see cref="Protector"/> requires.</summary>
    void Reprotect() { }

    /// <summary>Loads the addresses of the last known managers. With them, a node finds its cluster after a restart.</summary>
    /// <returns>Addresses as HOST:PORT.</returns>
    IReadOnlyList<string> LoadManagers();

    /// <summary>
    /// Saves the addresses of the known managers. They are on disk when the method returns. A new cluster has no managers yet. Then the
    /// node saves the list of <see cref="SwarmNodeOptions.Peers"/> with which it has agreed to create the cluster.
    /// </summary>
    /// <param name="addresses">Addresses as HOST:PORT.</param>
    void SaveManagers(IReadOnlyList<string> addresses);

    /// <summary>Loads the port that the node selected, because its options contain port 0.</summary>
    /// <returns>The port. 0 if none was saved, or if this store does not support ports.</returns>
    int LoadPort() => 0;

    /// <summary>Saves the port that the node selected. With it, the other nodes find a manager after its restart.</summary>
    /// <param name="port">The port, 1–65535.</param>
    void SavePort(int port) { }

    /// <summary>Loads the addresses with which the node entered its cluster.</summary>
    /// <returns>The addresses. Null if the options of the node apply, or if this store does not support addresses.</returns>
    UsedAddresses? LoadAddresses() => null;

    /// <summary>Saves the addresses with which the node enters a cluster.</summary>
    /// <param name="addresses">The addresses. Null deletes them, because the options of the node apply.</param>
    void SaveAddresses(UsedAddresses? addresses) { }

    /// <summary>Loads a host feature's state. Any thread can call it, while other methods run.</summary>
    /// <returns>The lines. Empty if none were saved, or if this store does not support them.</returns>
    IReadOnlyList<string> LoadFeatureState(string name) => [];

    /// <summary>Saves a host feature's state under a validated name. Any thread can call it, while other methods run.</summary>
    void SaveFeatureState(string name, IReadOnlyList<string> lines) { }

    /// <summary>Deletes all stored data after the node has left its cluster.</summary>
    /// <exception cref="Swarm.Core.SwarmException">The data cannot be deleted.</exception>
    void Clear() { }
}
