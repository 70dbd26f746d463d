// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Images;
using Swarm.Runtime.Docker.Networks;
using NodeDescription = Swarm.Api.NodeDescription;

namespace Swarm.Runtime.Docker;

/// <summary>The objects that all controllers of an executor share.</summary>
internal sealed record DockerServices(
    DockerExecutorOptions Options,
    EngineAccess Access,
    EngineEvents Events,
    ImagePuller Puller,
    TaskFiles Files,
    TimeProvider Time,
    EndedTasks Ended,
    EngineNetworks Networks,
    EngineNetworkSync NetworkSync,
    Action<string> OnTaskRemoved
)
{
    // Timers support at most 49 days.
    internal static readonly TimeSpan MaxGrace = TimeSpan.FromDays(40);

    /// <summary>Receives errors.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Called with the id of the task when a controller is closed.</summary>
    public Action<string> OnControllerClosed { get; init; } = static _ => { };

    /// <summary>
    /// Ends the containers that this node started under an earlier id. Call it before a new container is created, because they can have the
    /// same volumes, ports and addresses.
    /// </summary>
    public Func<CancellationToken, Task> EndFormerWorkAsync { get; init; } = static _ => Task.CompletedTask;

    /// <summary>Limits the number of containers that start at the same time.</summary>
    public SemaphoreSlim Starts { get; } = new(Options.MaxConcurrentStarts);

    /// <summary>Limits the logs of new containers.</summary>
    public LogLimit LogLimit { get; } = new();

    /// <summary>The last description of the machine from the engine.</summary>
    public NodeDescription? Description { get; set; }

    /// <summary>The name of the node in the cluster. Empty if unknown.</summary>
    public string Hostname { get; set; } = "";

    /// <summary>The values of templates. The node can have another name than the machine of the engine.</summary>
    public NodeDescription TemplateNode =>
        new() { Hostname = Hostname.Length > 0 ? Hostname : Description?.Hostname ?? "", Platform = Description?.Platform };

    /// <summary>Gets the state of a container by name or id. Returns null if it does not exist.</summary>
    public Task<ContainerInspectResponse?> InspectAsync(string container, CancellationToken cancellationToken) =>
        Access.CallIfExistsAsync<ContainerInspectResponse>(
            (client, token) => client.Containers.InspectContainerAsync(container, token),
            cancellationToken
        );

    /// <summary>
    /// Requests a container to stop, and kills it after the grace period. Also succeeds if the container does not run or does not exist.
    /// </summary>
    public async Task StopAsync(string container, TimeSpan grace, CancellationToken cancellationToken)
    {
        grace = grace < MaxGrace ? grace : MaxGrace;
        var desired = new ContainerStopParameters { WaitBeforeKillSeconds = (uint)Math.Ceiling(grace.TotalSeconds) };
        await Access.CallIfExistsAsync<bool>(
            (client, token) => client.Containers.StopContainerAsync(container, desired, token),
            cancellationToken,
            grace
        );
    }

    /// <summary>
    /// Stops a container if it runs, or if the engine cannot read it. Its own grace period applies, because the task may be unknown.
    /// </summary>
    /// <returns>True if the container was running. False if this is unknown.</returns>
    public async Task<bool> StopIfRunningAsync(string container, CancellationToken cancellationToken)
    {
        ContainerInspectResponse? found = null;
        try
        {
            found = await InspectAsync(container, cancellationToken);
            if (found?.State is not { Running: true })
            {
                return false;
            }
        }
        catch (DockerApiException)
        {
            // The container may run.
        }

        await StopAsync(container, found?.Config?.StopTimeout ?? Options.StopGracePeriod, cancellationToken);
        return found is not null;
    }

    /// <summary>
    /// Removes a container, in any state. The removal may still be in progress when this method returns.
    /// </summary>
    /// <param name="container">The name or id of the container.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <param name="keepVolumes">False to remove its anonymous volumes, too.</param>
    public async Task RemoveAsync(string container, CancellationToken cancellationToken, bool keepVolumes = false)
    {
        var desired = new ContainerRemoveParameters { Force = true, RemoveVolumes = !keepVolumes };
        try
        {
            await Access.CallAsync((client, token) => client.Containers.RemoveContainerAsync(container, desired, token), cancellationToken);
        }
        catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            // The container is already removed.
        }
        catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.Conflict)
        {
            if (EngineAccess.GetMessage(e).Contains("already in progress", StringComparison.Ordinal))
            {
                // An earlier, cancelled call removes the container.
                return;
            }

            throw new TaskControllerException(TaskControllerErrorKind.Temporary, EngineAccess.GetMessage(e), e);
        }
    }
}
