// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Rpc;

namespace Swarm.Hosting.Internal;

/// <summary>Persists a node's identity across restarts. Calls are serialized on one mailbox unless noted otherwise.</summary>
/// <remarks>If a call fails while the node is running, the node logs the error, continues, and tries again if necessary.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeIdentityStore
{
    /// <summary>Loads the credentials.</summary>
    /// <param name="expected">A join token for the cluster that the node must belong to, or null to accept any cluster.</param>
    /// <returns>The credentials, or null if the node has none yet.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The stored data is corrupt or does not belong to the token's cluster.</exception>
    NodeCredentials? Load(JoinToken? expected);

    /// <summary>Saves the credentials atomically and flushes them to disk before returning.</summary>
    /// <param name="credentials">The new credentials.</param>
    void Save(NodeCredentials credentials);

    /// <summary>Loads the root certificate and its key. Only the node that created the cluster has them.</summary>
    /// <returns>The root certificate and key, or null on other nodes.</returns>
    CertificateKeyPair? LoadRoot();

    /// <summary>Saves the root certificate and key when this node creates a cluster.</summary>
    /// <param name="root">The root certificate and its key.</param>
    void SaveRoot(CertificateKeyPair root);

    /// <summary>Deletes the root key when the node is no longer a manager.</summary>
    void RemoveRootKey() { }

    /// <summary>
    /// Gets or sets the protector that encrypts private keys while the manager is locked, or null to store them unencrypted. Set it before
    /// loading anything.
    /// </summary>
    IKeyProtector? Protector
    {
        get => null;
        set { }
    }

    /// <summary>Rewrites the private keys using the current <see cref="Protector"/>.</summary>
    void Reprotect() { }

    /// <summary>Loads the last known manager addresses, which the node uses to find its cluster after a restart.</summary>
    /// <returns>The addresses, in HOST:PORT format.</returns>
    IReadOnlyList<string> LoadManagers();

    /// <summary>
    /// Saves the known manager addresses and flushes them to disk before returning. For a new cluster with no managers yet, the node saves
    /// the <see cref="SwarmNodeOptions.Peers"/> that it agreed to form the cluster with.
    /// </summary>
    /// <param name="addresses">The addresses, in HOST:PORT format.</param>
    void SaveManagers(IReadOnlyList<string> addresses);

    /// <summary>Loads the port that the node chose when configured with port 0.</summary>
    /// <returns>The port, or 0 if none was saved or the store does not support ports.</returns>
    int LoadPort() => 0;

    /// <summary>Saves the port that the node chose, so that other nodes can still reach a manager after it restarts.</summary>
    /// <param name="port">The port, 1–65535.</param>
    void SavePort(int port) { }

    /// <summary>Loads the addresses that the node used to create or join its cluster.</summary>
    /// <returns>The addresses, or null if the node's options apply or the store does not support addresses.</returns>
    EffectiveAddresses? LoadAddresses() => null;

    /// <summary>Saves the addresses that the node uses to create or join a cluster.</summary>
    /// <param name="addresses">The addresses, or null to delete them and fall back to the node's options.</param>
    void SaveAddresses(EffectiveAddresses? addresses) { }

    /// <summary>Loads a host feature's state. May be called from any thread, concurrently with other methods.</summary>
    /// <returns>The saved lines, or an empty list if there are none or the store does not support feature state.</returns>
    IReadOnlyList<string> LoadFeatureState(string name) => [];

    /// <summary>
    /// Saves a host feature's state under a validated name. May be called from any thread, concurrently with other methods.
    /// </summary>
    void SaveFeatureState(string name, IReadOnlyList<string> lines) { }

    /// <summary>Deletes all stored data after the node has left its cluster.</summary>
    /// <exception cref="Swarm.Core.SwarmException">The data cannot be deleted.</exception>
    void Clear() { }
}
