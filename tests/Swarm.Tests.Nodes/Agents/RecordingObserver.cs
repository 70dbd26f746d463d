// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Tests.Agents;

/// <summary>Records an agent's events.</summary>
internal sealed class RecordingObserver : IAgentObserver
{
    internal List<string> Events { get; } = [];

    public void OnSessionOpened(string sessionId, string manager) => Events.Add($"opened {sessionId} {manager}");

    public void OnSessionLost(SwarmException error) => Events.Add($"lost {error.Code}");

    public void OnExecutorDescribed(string executor, string problem)
    {
        if (problem.Length > 0)
        {
            Events.Add($"problem {executor}: {problem}");
        }
    }

    public void OnNodeChanged(Node node) => Events.Add($"node {node.Role}");

    public void OnManagersChanged(IReadOnlyList<WeightedPeer> managers) =>
        Events.Add($"managers {string.Join(',', managers.Select(static manager => manager.Peer.Addr))}");

    public void OnRootCaChanged(ByteString rootCaPem) => Events.Add($"root {rootCaPem.ToStringUtf8()}");

    public void OnNetworkKeysChanged(IReadOnlyList<EncryptionKey> keys) => Events.Add($"keys {keys.Count}");
}
