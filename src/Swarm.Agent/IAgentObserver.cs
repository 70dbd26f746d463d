// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Agent;

/// <summary>
/// Receives updates about this node from the managers. Methods are called in the agent's mailbox and must not block, throw or modify their
/// arguments. The default implementations do nothing.
/// </summary>
public interface IAgentObserver
{
    /// <summary>Called when the agent opens a session with a manager, or an unresponsive manager answers again.</summary>
    /// <param name="sessionId">The session ID.</param>
    /// <param name="manager">The manager's address.</param>
    void OnSessionOpened(string sessionId, string manager) { }

    /// <summary>Called when a session fails, cannot be opened or stops responding. The agent retries automatically.</summary>
    /// <param name="error">The error, with a single-line message.</param>
    void OnSessionLost(SwarmException error) { }

    /// <summary>
    /// Called when the manager sends an updated node object, which includes the role, certificate status, availability and labels.
    /// </summary>
    void OnNodeChanged(Node node) { }

    /// <summary>Called after the agent has applied an updated manager list.</summary>
    /// <param name="managers">The managers and their weights.</param>
    void OnManagersChanged(IReadOnlyList<WeightedPeer> managers) { }

    /// <summary>Called when the outcome of asking an executor to describe the node differs from the previous outcome.</summary>
    /// <param name="executor">The executor's runtime name.</param>
    /// <param name="problem">A single-line failure reason, such as an unresponsive engine, or an empty string on success.</param>
    void OnExecutorDescribed(string executor, string problem) { }

    /// <summary>Called when the manager sends updated cluster root certificates.</summary>
    /// <param name="rootCaPem">One or more certificates in PEM format.</param>
    void OnRootCaChanged(ByteString rootCaPem) { }

    /// <summary>Called after updated gossip and network encryption keys have been passed to the executors.</summary>
    void OnNetworkKeysChanged(IReadOnlyList<EncryptionKey> keys) { }
}
