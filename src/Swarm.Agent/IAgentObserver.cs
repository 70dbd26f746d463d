// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Agent;

/// <summary>
/// Receives what the managers report about this node. The agent calls each method in its mailbox. Methods must return immediately, must not
/// throw, and must not change their arguments. By default, they do nothing.
/// </summary>
public interface IAgentObserver
{
    /// <summary>The agent opened a session with a manager.</summary>
    /// <param name="sessionId">The id of the session.</param>
    /// <param name="manager">The address of the manager.</param>
    void OnSessionOpened(string sessionId, string manager) { }

    /// <summary>The session failed, or the agent could not open one. The agent tries again automatically.</summary>
    /// <param name="error">The error. Its message has one line.</param>
    void OnSessionLost(SwarmException error) { }

    /// <summary>
    /// The manager sent a changed node object. It contains the role, the certificate status, the availability and the labels.
    /// </summary>
    void OnNodeChanged(Node node) { }

    /// <summary>The manager sent a changed list of managers. The agent already uses the new list.</summary>
    /// <param name="managers">The managers with their weights.</param>
    void OnManagersChanged(IReadOnlyList<WeightedPeer> managers) { }

    /// <summary>
    /// An executor described its part of the node, failed, or recovered. Called only if the problem differs from the previous one.
    /// </summary>
    /// <param name="executor">The runtime name of the executor.</param>
    /// <param name="problem">The reason for the failure, in one line, for example that the engine does not respond. Empty if there was no
    /// failure.</param>
    void OnExecutorDescribed(string executor, string problem) { }

    /// <summary>The manager sent changed root certificates of the cluster.</summary>
    /// <param name="rootCaPem">One or more certificates in PEM format.</param>
    void OnRootCaChanged(ByteString rootCaPem) { }

    /// <summary>The manager sent changed keys for gossip and network encryption. The executors already have them.</summary>
    void OnNetworkKeysChanged(IReadOnlyList<EncryptionKey> keys) { }
}
