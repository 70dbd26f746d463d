// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.ServiceDiscovery;

namespace Swarm.Gateway.Proxying;

/// <summary>Opens tunnels to backends: on the port of their node, or else through a manager. This class is thread-safe.</summary>
/// <param name="client">The connection to the cluster, or null if there is none.</param>
internal sealed class TunnelDialer(SwarmClient? client, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    private readonly ConcurrentDictionary<(string? Id, string? Address), NodePath> _paths = new();

    // The nodes whose latest tunnel was relayed.
    private readonly ConcurrentDictionary<string, bool> _relayed = new(StringComparer.Ordinal);

    /// <summary>Keeps a connection to the nodes of these backends, and lets go of all others. Not reentrant.</summary>
    public void Prepare(IEnumerable<SwarmEndpoint> backends)
    {
        HashSet<(string? Id, string? Address)> nodes = [.. backends.Select(static backend => (backend.NodeId, backend.NodeAddress))];
        foreach ((string? Id, string? Address) gone in _paths.Keys.Except(nodes))
        {
            _relayed.TryRemove(gone.Id!, out _);
            _ = _paths.TryRemove(gone, out NodePath? path) ? path.DisposeAsync().AsTask() : null;
        }

        foreach ((string? id, string? address) in nodes.Except(_paths.Keys))
        {
            if (id is not null && address is not null && client?.NodeConnector is { } connector)
            {
                _paths[(id, address)] = new NodePath(connector.Connect(address, id), time);
            }
        }
    }

    /// <summary>Finds out whether a backend's node can be reached, so that its first request doesn't wait for that.</summary>
    public void Probe(SwarmEndpoint backend) => _ = _paths.GetValueOrDefault((backend.NodeId, backend.NodeAddress))?.ProbeAsync();

    /// <exception cref="IOException">The tunnel failed.</exception>
    public async Task<Stream> OpenAsync(SwarmEndpoint backend, CancellationToken cancellationToken)
    {
        var request = new TaskRequest { TaskId = backend.Id, Connect = (uint)backend.TunnelPort };
        NodePath? path = _paths.GetValueOrDefault((backend.NodeId, backend.NodeAddress));
        using var losers = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            if (path is null)
            {
                return await RelayAsync(backend, request, path, cancellationToken);
            }

            Task<Stream> direct = OpenDirectAsync(backend, request, path, losers.Token);
            await ((Task)direct)
                .WaitAsync(NodePath.Patience, time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // If the node refuses, the managers may know of a change that it has not heard of.
            if (
                direct.IsCompleted
                && direct.Exception?.InnerException is not (IOException or SwarmException { Code: SwarmErrorCode.PermissionDenied })
            )
            {
                return await direct;
            }

            Task<Stream> relayed = RelayAsync(backend, request, path, losers.Token);
            return await ConnectionRace.FindWinnerAsync([direct, relayed], losers) ?? await relayed;
        }
        catch (SwarmException e)
        {
            throw Explain(backend, e.Code, e.Message);
        }
    }

    /// <summary>Creates the error for a tunnel that failed. It has no deeper cause, because logs show only the innermost message.</summary>
    public IOException Explain(SwarmEndpoint backend, SwarmErrorCode code, string reason)
    {
        string? direct = _paths.GetValueOrDefault((backend.NodeId, backend.NodeAddress))?.Problem;
        string causes = direct is null ? reason : $"on its port {backend.NodeAddress}, {direct.TrimEnd('.')}. Through a manager, {reason}";
        string message = $"cannot open a tunnel to task {backend.Id} on {backend.Host}: {causes}";
        return new IOException(message, new SwarmException(code, message));
    }

    public ValueTask DisposeAsync()
    {
        Prepare([]);
        return ValueTask.CompletedTask;
    }

    private async Task<Stream> OpenDirectAsync(
        SwarmEndpoint backend,
        TaskRequest request,
        NodePath path,
        CancellationToken cancellationToken
    )
    {
        Stream tunnel = await ConfirmAsync(await path.OpenAsync(request, cancellationToken), cancellationToken);
        _relayed.TryRemove(backend.NodeId!, out _);
        return tunnel;
    }

    private async Task<Stream> RelayAsync(SwarmEndpoint backend, TaskRequest request, NodePath? path, CancellationToken cancellationToken)
    {
        SwarmClient managers = client
            ?? throw new IOException($"cannot reach task {backend.Id} without a cluster connection. Register a SwarmClient");
        Stream tunnel = await ConfirmAsync(
            await TaskChannel.OpenBackendAsync(managers.Invoker, request, time, cancellationToken),
            cancellationToken
        );
        string? problem = path is null ? "it has no port for gateways. See its log" : path.Problem;
        if (problem is not null && backend.NodeId is { } node && _relayed.TryAdd(node, true))
        {
            GatewayLog.NodeRelayed(logger, node, backend.NodeAddress ?? backend.Host, problem);
        }

        return tunnel;
    }

    private static async Task<Stream> ConfirmAsync(TaskChannel channel, CancellationToken cancellationToken)
    {
        try
        {
            await channel.ReadAsync(cancellationToken);
            return channel.AsConnection();
        }
        catch
        {
            await channel.DisposeAsync();
            throw;
        }
    }
}
