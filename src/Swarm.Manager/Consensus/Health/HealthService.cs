// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Serving = Swarm.Api.HealthCheckResponse.Types.ServingStatus;

namespace Swarm.Manager;

/// <summary>
/// Implements SwarmKit's health service (not <c>grpc.health.v1</c>), which reports component health to other managers. An empty component
/// name refers to the whole process. This type is thread-safe.
/// </summary>
internal sealed class HealthService : Api.Health.HealthBase
{
    /// <summary>
    /// The Raft component, which is healthy whenever the Raft node is running, even without a leader. Members exchange votes only with
    /// peers whose Raft component is healthy.
    /// </summary>
    public const string Raft = "Raft";

    /// <summary>
    /// The control API component, which is healthy while this manager can execute requests or forward them to the leader.
    /// </summary>
    public const string ControlApi = "ControlAPI";

    /// <summary>
    /// The voting component, which is unhealthy while the manager is repairing its log. SwarmKit managers do not expose it.
    /// </summary>
    public const string Vote = "swarm.ext.v1.Vote";

    private readonly ConcurrentDictionary<string, Func<Serving>> _parts = new(StringComparer.Ordinal)
    {
        [""] = static () => Serving.Serving,
    };

    /// <summary>Sets the status of a component.</summary>
    /// <param name="part">The name of the component.</param>
    public void SetStatus(string part, Serving status) => _parts[part] = () => status;

    /// <summary>Registers a health check that is evaluated on every request.</summary>
    /// <param name="part">The name of the component.</param>
    /// <param name="isServing">Returns true if the component is healthy. It may be called on any thread and must not block.</param>
    public void SetCheck(string part, Func<bool> isServing)
    {
        ArgumentNullException.ThrowIfNull(isServing);
        _parts[part] = () => isServing() ? Serving.Serving : Serving.NotServing;
    }

    /// <inheritdoc/>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.NotFound"/>: there is no such component.</exception>
    public override Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context)
    {
        return _parts.TryGetValue(request.Service, out Func<Serving>? status)
            ? Task.FromResult(new HealthCheckResponse { Status = status() })
            : throw new SwarmException(SwarmErrorCode.NotFound, $"unknown service {request.Service}");
    }
}
