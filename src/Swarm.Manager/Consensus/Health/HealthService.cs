// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Serving = Swarm.Api.HealthCheckResponse.Types.ServingStatus;

namespace Swarm.Manager;

/// <summary>
/// SwarmKit's health service. It reports to other managers whether a component of this manager works. The empty name stands for the whole
/// process. This is not the service <c>grpc.health.v1</c>. Thread-safe.
/// </summary>
internal sealed class HealthService : Api.Health.HealthBase
{
    /// <summary>
    /// The name of the Raft component. It is serving while the Raft node runs, even without a leader. Members request and grant votes only
    /// if this component of the other member is serving.
    /// </summary>
    public const string Raft = "Raft";

    /// <summary>
    /// The name of the control API component. It is serving while this manager can execute requests or forward them to the leader.
    /// </summary>
    public const string ControlApi = "ControlAPI";

    /// <summary>The part that does not serve while the manager repairs its log. SwarmKit managers do not have it.</summary>
    public const string Vote = "swarm.ext.v1.Vote";

    private readonly ConcurrentDictionary<string, Func<Serving>> _parts = new(StringComparer.Ordinal)
    {
        [""] = static () => Serving.Serving,
    };

    /// <summary>Sets the status of a component.</summary>
    /// <param name="part">The name of the component.</param>
    public void SetStatus(string part, Serving status) => _parts[part] = () => status;

    /// <summary>Sets a function that determines the status of a component at each request.</summary>
    /// <param name="part">The name of the component.</param>
    /// <param name="isServing">Returns true if the component works. Called from any thread. Must return immediately.</param>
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
